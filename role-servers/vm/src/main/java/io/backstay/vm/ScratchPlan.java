package io.backstay.vm;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The sizes of one disk's two scratch files in a cycle. */
record ScratchPlan(TrackedDisk disk, long copyBytes, long undoBytes) {
  // Room for what the guest writes between the probe and the end of the copy.
  private static final long HEADROOM_BYTES_MIN = 1 << 20;
  private static final long HEADROOM_BYTES = 128 << 20;

  /**
   * Empty if the changes do not fit.
   *
   * @param failures the number of cycles that were just discarded; each quadruples the headroom
   */
  static Optional<List<ScratchPlan>> forDisks(
      List<TrackedDisk> disks, long limitBytes, int failures) {
    long needed =
        disks.stream().mapToLong(disk -> disk.changedBytes() + 2 * metadataBytes(disk)).sum();
    long sparePerFile = (limitBytes - needed) / (2L * disks.size());
    if (sparePerFile < HEADROOM_BYTES_MIN) return Optional.empty();
    List<ScratchPlan> plans = new ArrayList<>();
    for (TrackedDisk disk : disks) {
      long undo =
          metadataBytes(disk)
              + Math.min(sparePerFile, (disk.changedBytes() + HEADROOM_BYTES) << (2 * failures));
      plans.add(
          new ScratchPlan(disk, wholeClusters(undo + disk.changedBytes()), wholeClusters(undo)));
    }
    return Optional.of(plans);
  }

  private static long metadataBytes(TrackedDisk disk) {
    return ScratchImage.metadataBytes(disk.node().sizeBytes(), disk.changedBytes());
  }

  private static long wholeClusters(long bytes) {
    return bytes - bytes % ScratchImage.CLUSTER_BYTES;
  }
}
