package io.backstay.vm;

import io.backstay.device.PathHandle;
import io.backstay.storage.continuous.ChangeCapture;
import io.backstay.vm.Libvirt.QemuCommand;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The scratch files of one disk in a {@link CaptureCycle}, and its commands for each step. */
final class DiskCycle implements Closeable {
  /** With QEMU's default of 64, the guest's requests queue behind the copy. */
  private static final int COPY_WORKERS = 4;

  private static final String SELECTION = "selection";
  private static final Map<String, ?> NO_FLUSH = Map.of("direct", false, "no-flush", true);

  private final ScratchPlan plan;
  private final TrackedDisk disk;
  private final String node;

  // The names of nodes. Each job is named after its target.
  private final String source;
  private final String copy;
  private final String undo;
  private final String undoImage;
  private final String empty;

  private final Map<String, ScratchImage> images = new HashMap<>();

  DiskCycle(ScratchPlan plan, String cycle, int index) {
    this.plan = plan;
    this.disk = plan.disk();
    this.node = disk.node().name();
    this.source = cycle + "s" + index;
    this.copy = cycle + "c" + index;
    this.undo = cycle + "u" + index;
    this.empty = cycle + "e" + index;
    this.undoImage = "i" + undo; // QEMU deletes it with its parent, so it lacks our prefix.
  }

  /** Creates the files, and returns the commands that open them. */
  List<QemuCommand> createFiles(PathHandle directory) throws IOException {
    // If the undo file fails, the null device still forms a quorum, so the guest's write succeeds.
    List<?> children =
        List.of(
            createImage(directory, undo, undoImage, plan.undoBytes()),
            Map.of("driver", "null-co", "size", disk.node().sizeBytes()));
    return List.of(
        new QemuCommand(
            "blockdev-add",
            Map.of(
                "driver",
                "quorum",
                "node-name",
                undo,
                "vote-threshold",
                1,
                "read-pattern",
                "fifo",
                "cache",
                NO_FLUSH,
                "children",
                children)),
        new QemuCommand("blockdev-add", createImage(directory, copy, copy, plan.copyBytes())),
        new QemuCommand(
            "block-dirty-bitmap-add",
            Map.of(
                "node",
                undoImage,
                "name",
                SELECTION,
                "granularity",
                disk.blockBytes(),
                "persistent",
                true,
                "disabled",
                true)));
  }

  /** AppArmor lets QEMU write files in this directory, but not lock them. */
  private Map<String, ?> createImage(PathHandle directory, String name, String nodeName, long bytes)
      throws IOException {
    images.put(
        name,
        new ScratchImage(
            directory.createAllocatedFileForOwner(name, bytes), disk.node().sizeBytes()));
    images.get(name).format();
    Map<String, ?> file =
        Map.of("driver", "file", "filename", directory + "/" + name, "locking", "off");
    return Map.of(
        "driver",
        "qcow2",
        "node-name",
        nodeName,
        "cache",
        NO_FLUSH,
        "file",
        Map.of("driver", "raw", "size", bytes, "file", file));
  }

  /** Creates the bitmap from which new bitmaps get their seal, unless the disk has it. */
  List<QemuCommand> ensureSeal(String seal) {
    if (disk.node().bitmaps().containsKey(seal)) return List.of();
    return Stream.concat(
            Stream.of(DirtyBitmapTracker.add(node, seal, false)),
            DirtyBitmapTracker.seal(disk.node(), seal, empty).stream())
        .toList();
  }

  /** A copy job directly on the disk would be in the guest's path, and can crash QEMU. */
  List<QemuCommand> openSource() {
    return List.of(
        new QemuCommand(
            "blockdev-add",
            Map.of(
                "driver",
                "raw",
                "node-name",
                source,
                "file",
                node,
                "read-only",
                true,
                "force-share",
                true)),
        DirtyBitmapTracker.add(source, SELECTION, false));
  }

  List<QemuCommand> startBitmaps(String fine, String seal) {
    return List.of(
        new QemuCommand(
            "block-dirty-bitmap-add",
            Map.of("node", node, "name", fine, "granularity", disk.blockBytes())),
        DirtyBitmapTracker.add(node, TrackedDisk.coarseName(fine), true),
        DirtyBitmapTracker.merge(node, fine, seal));
  }

  List<QemuCommand> startUndo() {
    return List.of(
        new QemuCommand(
            "blockdev-backup",
            Map.of(
                "job-id",
                undo,
                "device",
                node,
                "target",
                undo,
                "sync",
                "none",
                "auto-dismiss",
                false)));
  }

  /**
   * The old bitmaps are still recording. The coarse one is read last, so it covers the fine one.
   */
  List<QemuCommand> startCopy() {
    return List.of(
        DirtyBitmapTracker.merge(undoImage, SELECTION, Map.of("node", node, "name", disk.fine())),
        DirtyBitmapTracker.merge(source, SELECTION, Map.of("node", node, "name", disk.coarse())),
        new QemuCommand(
            "blockdev-backup",
            Map.of(
                "job-id",
                copy,
                "device",
                source,
                "target",
                copy,
                "sync",
                "bitmap",
                "bitmap",
                SELECTION,
                "bitmap-mode",
                "always",
                "auto-dismiss",
                false,
                "x-perf",
                Map.of("max-workers", COPY_WORKERS))));
  }

  String copyJob() {
    return copy;
  }

  String undoJob() {
    return undo;
  }

  List<QemuCommand> cancelUndo() {
    return List.of(QemuJobs.cancel(undo));
  }

  List<QemuCommand> closeSource() {
    return List.of(QemuJobs.dismiss(copy), QemuJobs.dismiss(undo), QemuJobs.deleteNode(source));
  }

  /** QEMU writes the tables and the bitmap when it closes a file. */
  List<QemuCommand> closeFiles() {
    return List.of(QemuJobs.deleteNode(copy), QemuJobs.deleteNode(undo));
  }

  /** Checks that the disk was not replaced or resized, and that both files are complete. */
  void validate(QemuJobs jobs, Map<String, BlockNode> nodes) throws IOException {
    BlockNode now = nodes.get(disk.target());
    if (now == null
        || !now.name().equals(node)
        || now.sizeBytes() != disk.node().sizeBytes()
        || !now.isRecording(disk.fine()))
      throw new IOException(disk.target() + " was changed by an administrator during the cycle");
    Optional<String> error = jobs.error(copy);
    if (error.isPresent())
      throw new IOException(
          "QEMU could not copy the changes of %s to a scratch file: %s"
              .formatted(disk.target(), error.get()));
    for (String job : List.of(copy, undo)) images.get(job).requireDataBytes(jobs.copiedBytes(job));
  }

  /** The changed blocks as they were at the cut. */
  void writeChanges(ChangeCapture.BlockSink sink, ByteBuffer buffer) throws IOException {
    long sizeBytes = disk.node().sizeBytes();
    long sealOffset = (sizeBytes - 1) / ScratchImage.CLUSTER_BYTES * ScratchImage.CLUSTER_BYTES;
    long end =
        images
            .get(undo)
            .forEachDirtyRange(
                disk.blockBytes(),
                (offset, length) -> {
                  buffer.clear().limit(length);
                  boolean isFound =
                      images.get(undo).copyTo(sink, offset, buffer)
                          || images.get(copy).copyTo(sink, offset, buffer);
                  if (!isFound && offset < sealOffset)
                    throw ScratchImage.invalid(
                        "the changed block at offset %d is missing".formatted(offset));
                });
    if (end != sizeBytes)
      throw new IOException("the dirty bitmap of %s has lost its seal".formatted(disk.target()));
  }

  String target() {
    return disk.target();
  }

  @Override
  public void close() throws IOException {
    for (ScratchImage image : images.values()) image.close();
  }
}
