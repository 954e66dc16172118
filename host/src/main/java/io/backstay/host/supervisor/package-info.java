/** Starts, watches and stops the processes of the group on this host. */
package io.backstay.host.supervisor;
