/** Starts, watches and stops the processes of the group on this host (rule K8). */
package io.backstay.host.supervisor;
