package io.backstay.wire;

import java.io.IOException;

/** The received frame is invalid or has a wrong checksum. The connection is closed. */
public final class MalformedFrameException extends IOException {
  private static final long serialVersionUID = 1L;

  public MalformedFrameException(String message) {
    super(message);
  }

  public MalformedFrameException(String message, Throwable cause) {
    super(message, cause);
  }
}
