package io.backstay.wire;

import io.backstay.platform.InodeCounts;
import java.util.Optional;

/**
 * Free and total space on the disk that holds a server's data.
 *
 * @param freeBytes free space, excluding the server's reserve
 * @param secondsToFull time until there is no space for bulk data, at the rate of the last few
 *     hours; empty if the disk is not filling up
 * @param inodes empty if the file system has no fixed number of inodes
 * @param secondsToNoInodes like {@code secondsToFull}, but for inodes
 */
public record DiskSpaceInfo(
    long freeBytes,
    long totalBytes,
    Optional<Long> secondsToFull,
    Optional<InodeCounts> inodes,
    Optional<Long> secondsToNoInodes) {

  /** Time until bytes or inodes run out, whichever comes first. */
  public Optional<Long> secondsUntilExhausted() {
    return secondsToFull
        .map(seconds -> Math.min(seconds, secondsToNoInodes.orElse(seconds)))
        .or(() -> secondsToNoInodes);
  }

  /**
   * With less free space, Temporal cannot write its journal. The supervisor keeps twice as much
   * free until its reserve is used up.
   */
  public static final long TEMPORAL_BYTES_MIN = 4L << 20;

  /** Upper limit for {@link #headroomBytes}, reached on disks of 50 GiB or more. */
  private static final long FREE_BYTES_MAX = 1L << 30;

  private static final int FREE_DIVISOR = 50;

  /** Space that images and diffs must leave free on the disk, in addition to the reserve. */
  public static long headroomBytes(long totalBytes) {
    return Math.min(FREE_BYTES_MAX, totalBytes / FREE_DIVISOR);
  }
}
