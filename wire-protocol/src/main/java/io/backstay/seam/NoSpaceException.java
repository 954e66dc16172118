package io.backstay.seam;

import java.io.IOException;

/**
 * The disk or its quota is full. Retrying does not help until space is freed. The operation may
 * have partly completed.
 */
public final class NoSpaceException extends IOException {
  private static final long serialVersionUID = 1L;

  public NoSpaceException(String message) {
    super(message);
  }

  public NoSpaceException(String message, Throwable cause) {
    super(message, cause);
  }
}
