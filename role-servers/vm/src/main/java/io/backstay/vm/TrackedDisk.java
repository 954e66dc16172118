package io.backstay.vm;

/**
 * A disk with the bitmaps that have recorded its changes since a point.
 *
 * <p>The <i>fine</i> bitmap selects the blocks to send. It is named and sealed like the bitmap of a
 * backup (see {@link DirtyBitmapTracker}), so that cycles and backups can continue from each other.
 * The <i>coarse</i> one counts the clusters that QEMU will copy. After a backup, one bitmap is
 * both.
 */
record TrackedDisk(String target, BlockNode node, String fine) {
  private static final int BLOCK_BYTES_MIN = 4096;

  /** Operations on a bitmap hold up the guest, so disks above 256 GiB get larger blocks. */
  private static final long BLOCKS_MAX = 1 << 26;

  static String coarseName(String fine) {
    return fine + "-coarse";
  }

  String coarse() {
    return node.bitmaps().containsKey(coarseName(fine)) ? coarseName(fine) : fine;
  }

  /** An empty fine bitmap has lost its seal. */
  boolean isTrusted() {
    return node.isRecording(fine) && node.isRecording(coarse()) && node.dirtyBytes(fine) > 0;
  }

  long changedBytes() {
    return Math.max(node.dirtyBytes(coarse()), node.dirtyBytes(fine) - ScratchImage.CLUSTER_BYTES);
  }

  int blockBytes() {
    int bytes = BLOCK_BYTES_MIN;
    while (bytes < ScratchImage.CLUSTER_BYTES && node.sizeBytes() > bytes * BLOCKS_MAX) bytes *= 2;
    return bytes;
  }
}
