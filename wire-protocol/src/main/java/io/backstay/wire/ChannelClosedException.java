package io.backstay.wire;

import java.io.IOException;

/**
 * The connection was closed by the peer, by an error, or because of a malformed frame. The message
 * gives the reason.
 */
public final class ChannelClosedException extends IOException {
  private static final long serialVersionUID = 1L;

  public ChannelClosedException(String message) {
    super(message);
  }

  public ChannelClosedException(String message, Throwable cause) {
    super(message, cause);
  }
}
