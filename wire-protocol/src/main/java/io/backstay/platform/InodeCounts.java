package io.backstay.platform;

/** The inodes of a file system. Each file and each directory takes one. */
public record InodeCounts(long free, long total) {

  /** Images and diffs must leave this many inodes free, or 2% of the total if that is less. */
  private static final long FREE_MAX = 10_000;

  private static final int FREE_DIVISOR = 50;

  /** The free inodes that images and diffs may use; 0 if the disk counts as full. */
  public long usable() {
    return Math.max(0, free() - Math.min(FREE_MAX, total() / FREE_DIVISOR));
  }
}
