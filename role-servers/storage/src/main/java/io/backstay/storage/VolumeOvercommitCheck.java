package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;

/**
 * Checks whether the disk is large enough for a new volume's file. The file is sparse, so a volume
 * may be larger than the disk. A size far beyond the disk's capacity is refused as a probable typo.
 */
final class VolumeOvercommitCheck {
  private static final int OVERCOMMIT_MAX = 100;

  /** Volumes up to this size are never refused, even if the disk is full at the moment. */
  private static final long USABLE_BYTES_MIN = 10L << 30;

  private VolumeOvercommitCheck() {}

  /**
   * @param usableBytes free space on the disk
   * @throws BackstayException {@code too-small}
   */
  static void requirePlausibleSize(String what, long sizeBytes, long usableBytes)
      throws BackstayException {
    long counted = Math.max(usableBytes, USABLE_BYTES_MIN);
    if (sizeBytes / OVERCOMMIT_MAX <= counted) return;
    throw ErrorCode.TOO_SMALL
        .exception("the storage server's disk is much too small for a volume of this size")
        .attempted("make %s with %d bytes".formatted(what, sizeBytes))
        .found(
            "%d bytes are free; a volume can be at most %d times the free space"
                .formatted(usableBytes, OVERCOMMIT_MAX))
        .next("specify a smaller size, or the path of another device");
  }
}
