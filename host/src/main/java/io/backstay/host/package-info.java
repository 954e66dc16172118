/** Backstay on this host. Start with {@link io.backstay.host.LocalGroup}. */
package io.backstay.host;
