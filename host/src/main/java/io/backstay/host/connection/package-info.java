/** Connects a client to the group in a directory, and collects facts about this host. */
package io.backstay.host.connection;
