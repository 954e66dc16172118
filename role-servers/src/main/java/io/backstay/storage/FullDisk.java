package io.backstay.storage;

import io.backstay.seam.NoSpaceException;
import java.util.stream.Stream;

/** Checks whether a failure was caused by a full disk and will clear once space is freed. */
final class FullDisk {
  private static final int CAUSES_MAX = 20;

  private FullDisk() {}

  static boolean isCauseOf(Throwable failure) {
    return Stream.iterate(failure, cause -> cause != null, Throwable::getCause)
        .limit(CAUSES_MAX)
        .anyMatch(NoSpaceException.class::isInstance);
  }
}
