/** The group on this host: its directory with configuration, keys and certificates (rule K8). */
package io.backstay.host.group;
