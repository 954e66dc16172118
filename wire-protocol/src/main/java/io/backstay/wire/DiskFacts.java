package io.backstay.wire;

import io.backstay.seam.Inodes;
import java.util.Optional;

/**
 * Free and total space of the disk with a server's data.
 *
 * @param freeBytes free space without the server's reserve
 * @param secondsToFull time until large data find no room, at the rate of the last hours; empty if
 *     the disk does not fill
 * @param inodes empty if the file system has no fixed number of them
 * @param secondsToNoInodes as {@code secondsToFull}, for inodes
 */
public record DiskFacts(
    long freeBytes,
    long totalBytes,
    Optional<Long> secondsToFull,
    Optional<Inodes> inodes,
    Optional<Long> secondsToNoInodes) {
  /** For a file system without a fixed number of inodes. */
  public DiskFacts(long freeBytes, long totalBytes, Optional<Long> secondsToFull) {
    this(freeBytes, totalBytes, secondsToFull, Optional.empty(), Optional.empty());
  }

  /** Time until bytes or inodes run out, whichever comes first. */
  public Optional<Long> secondsLeft() {
    return secondsToFull
        .map(seconds -> Math.min(seconds, secondsToNoInodes.orElse(seconds)))
        .or(() -> secondsToNoInodes);
  }
}
