/** The group on this host: its directory with configuration, keys and certificates. */
package io.backstay.host.group;
