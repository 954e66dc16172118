package io.backstay.storage;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;

/**
 * Checks whether the disk is large enough for a new volume's file. The file is sparse, so a volume
 * may be larger than the disk. A size far beyond the disk's capacity is refused as a probable typo.
 */
final class OwnRoom {
  private static final int TIMES_MAX = 100;

  /** Volumes up to this size are never refused, even if the disk is full at the moment. */
  private static final long USABLE_BYTES_LEAST = 10L << 30;

  private OwnRoom() {}

  /**
   * @param usableBytes free space on the disk
   * @throws RefusedException {@code too-small}
   */
  static void require(String what, long sizeBytes, long usableBytes) throws RefusedException {
    long counted = Math.max(usableBytes, USABLE_BYTES_LEAST);
    if (sizeBytes / TIMES_MAX <= counted) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.TOO_SMALL,
                "the storage server's disk is much too small for a volume of this size")
            .attempted("make %s with %d bytes".formatted(what, sizeBytes))
            .found(
                "%d bytes are free; a volume can be at most %d times the free space"
                    .formatted(usableBytes, TIMES_MAX))
            .next("specify a smaller size, or the path of another device"));
  }
}
