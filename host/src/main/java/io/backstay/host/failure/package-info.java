/** Simulated failures: a server, its disk or its network fails for some time (rule P18). */
package io.backstay.host.failure;
