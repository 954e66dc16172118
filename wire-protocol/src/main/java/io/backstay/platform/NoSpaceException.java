package io.backstay.platform;

import java.io.IOException;
import java.util.stream.Stream;

/**
 * The disk or its quota is full. Retrying does not help until space is freed. The operation may
 * have partly completed.
 */
public final class NoSpaceException extends IOException {
  private static final long serialVersionUID = 1L;

  private static final int CAUSES_MAX = 20;

  /** Whether a failure was caused by a full disk, and will clear once space is freed. */
  public static boolean isCauseOf(Throwable failure) {
    return Stream.iterate(failure, cause -> cause != null, Throwable::getCause)
        .limit(CAUSES_MAX)
        .anyMatch(NoSpaceException.class::isInstance);
  }

  public NoSpaceException(String message) {
    super(message);
  }

  public NoSpaceException(String message, Throwable cause) {
    super(message, cause);
  }
}
