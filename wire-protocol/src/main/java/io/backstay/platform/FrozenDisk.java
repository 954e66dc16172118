package io.backstay.platform;

import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/** A point-in-time view of a disk that is still being written to. */
@FunctionalInterface
public interface FrozenDisk {
  /**
   * @param stamp equal for all disks that were frozen together, and different for any other moment.
   *     An interrupted backup resumes only with the same stamp
   */
  record FreezeInfo(ChangeStamp stamp, Instant time) {}

  /** The areas that may have changed since an earlier moment. */
  @FunctionalInterface
  interface ChangedExtents {
    /**
     * The first position at or after {@code offset} that may have changed; the result may be
     * slightly too low. Returns the size of the disk if there are no more changes.
     */
    long nextChangedOffset(long offset);
  }

  /** The disk as of this moment. Close the device after each read pass. */
  BlockDevice device();

  /** Empty if this moment cannot be reopened once the device is closed. */
  default Optional<FreezeInfo> freezeInfo() {
    return Optional.empty();
  }

  /** Whether programs had flushed all completed work to the disk's files, as far as is known. */
  enum Consistency {
    UNKNOWN,
    CRASH_CONSISTENT,
    COMPLETE,
    /** Another host may have written to the disk during the read without being detected. */
    MAY_BE_MIXED
  }

  /**
   * Call after everything has been read.
   *
   * @throws IOException if the disk no longer shows the frozen moment, in which case all data that
   *     was read is invalid
   */
  default Consistency consistencyAfterRead() throws IOException {
    return Consistency.UNKNOWN;
  }

  /** The changes since an earlier moment. Empty if unknown, in which case all data is compared. */
  default Optional<ChangedExtents> changesSince(ChangeStamp earlier) {
    return Optional.empty();
  }

  /** Called when this moment has become a restore point. The frozen disk is not read again. */
  default void onPointCommitted() {}

  /** Called when no point will be made from this moment. */
  default void onAbandoned() {}
}
