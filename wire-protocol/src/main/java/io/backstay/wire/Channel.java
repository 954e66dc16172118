package io.backstay.wire;

import java.io.Closeable;
import java.io.IOException;
import java.security.cert.X509Certificate;
import java.util.Optional;

/**
 * An authenticated connection that transfers frames in both directions, in order. One thread may
 * send while another receives. A conversation is sequential code that uses a channel.
 */
public interface Channel extends Closeable {
  /** The identity of the other end, from its certificate. */
  Peer peer();

  /** The certificate that the peer presented. Empty for in-memory channels, which need none. */
  default Optional<X509Certificate> peerCertificate() {
    return Optional.empty();
  }

  /** Human-readable address of the other end. */
  default String remoteAddress() {
    return peer().name();
  }

  /**
   * Sends one frame and takes ownership of its payload, which is released after sending or when the
   * channel closes. Blocks while the peer is not reading earlier frames (back-pressure).
   *
   * @throws ChannelClosedException if the connection is closed; earlier frames may or may not have
   *     arrived
   */
  void send(Frame frame) throws IOException, InterruptedException;

  /**
   * Receives the next frame. The caller must close its payload. Waits without a timeout: if the
   * peer is unreachable, the transport's keep-alive closes the channel.
   *
   * @throws ChannelClosedException if the connection is closed and no buffered frames remain
   */
  Frame receive() throws IOException, InterruptedException;

  /**
   * Closes the channel immediately. Threads in {@link #send} and {@link #receive} get a {@link
   * ChannelClosedException}.
   */
  @Override
  void close();
}
