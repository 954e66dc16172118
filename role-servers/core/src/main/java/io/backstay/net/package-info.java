/**
 * The real {@link io.backstay.wire.Network}: TCP and mutual TLS 1.3 on Netty's event loops. The
 * event loops handle only framing, encryption and detecting lost peers. Callers use a {@link
 * io.backstay.wire.Channel} with blocking calls on virtual threads.
 */
package io.backstay.net;
