/** Simulated failures: a server, its disk or its network fails for some time. */
package io.backstay.host.failure;
