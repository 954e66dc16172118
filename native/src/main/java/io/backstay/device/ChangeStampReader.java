package io.backstay.device;

import io.backstay.platform.ChangeStamp;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;

/**
 * Evidence of writes to a source.
 *
 * <p><b>A file</b>: device, inode, size, mtime, ctime, boot id. The kernel's clock for these times
 * ticks only every few milliseconds, so a second write in the same tick does not change them. For
 * that reason, a file that has just changed is examined again a little later. The boot id is
 * included because after a loss of power, a write may have reached the disk without its new
 * timestamp. On network file systems, writes by other hosts are seen late or never, so these file
 * systems provide no evidence. Writes to a shared mapping update the timestamps before direct IO
 * can read the data.
 *
 * <p><b>A block device</b>: the counts of written and discarded requests and sectors, writes in
 * progress, size, boot id, and for a loop device also its backing file. The kernel counts per
 * device, so it misses writes that reach a partition through the whole disk, or a logical volume
 * through an underlying device. There is no evidence if the counts are switched off (queue/iostats)
 * or /sys is missing.
 */
final class ChangeStampReader {
  /** Longer than a tick of the kernel's coarse clock (at most 10 ms). */
  private static final Duration TICK = Duration.ofMillis(20);

  /** Maximum number of attempts. A continuously written file never gets a stable stamp. */
  private static final int POLLS_MAX = 3;

  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");
  private static final Path BLOCK_DEVICES = Path.of("/sys/dev/block");

  private static final Set<String> NETWORK_FILE_SYSTEMS =
      Set.of("nfs", "nfs4", "cifs", "smb3", "smbfs", "9p", "ceph", "afs", "lustre", "glusterfs");

  private final Env env;

  ChangeStampReader(Env env) {
    this.env = env;
  }

  ChangeStamp read(Path path) throws IOException {
    FileStatus status = FileStatus.of(path);
    if (!Files.isReadable(BOOT_ID)) return ChangeStamp.UNKNOWN;
    return switch (status.kind()) {
      case FILE -> readFile(path);
      case BLOCK_DEVICE -> readBlockDevice(status);
    };
  }

  private ChangeStamp readFile(Path path) throws IOException {
    if (isOnNetwork(path)) return ChangeStamp.UNKNOWN;
    return new ChangeStamp("file " + evidenceOf(path) + " boot " + text(BOOT_ID));
  }

  private String evidenceOf(Path path) throws IOException {
    FileStatus status = FileStatus.of(path);
    for (int i = 1; i < POLLS_MAX && isRecentlyChanged(status); i++) {
      sleep();
      status = FileStatus.of(path);
    }
    return "%s:%d size %d modified %s changed %s"
        .formatted(
            status.device(),
            status.inode(),
            status.sizeBytes(),
            status.modified(),
            status.changed());
  }

  private boolean isRecentlyChanged(FileStatus status) {
    Duration age = Duration.between(status.changed(), env.now());
    return !age.isNegative() && age.compareTo(TICK) < 0;
  }

  private ChangeStamp readBlockDevice(FileStatus status) throws IOException {
    Path sys = BLOCK_DEVICES.resolve(status.blockDevice());
    if (!Files.isReadable(sys.resolve("stat")) || !countsWrites(sys)) return ChangeStamp.UNKNOWN;
    String[] counts = text(sys.resolve("stat")).split("\\s+");
    StringBuilder evidence = new StringBuilder("block ").append(status.blockDevice());
    evidence.append(" size ").append(text(sys.resolve("size")));
    evidence.append(" writes ").append(counts[4]).append('/').append(counts[6]);
    if (counts.length > 13)
      evidence.append(" discards ").append(counts[11]).append('/').append(counts[13]);
    // A write in flight is counted only when it completes, but its data may be readable earlier.
    evidence.append(" in flight ").append(text(sys.resolve("inflight")).split("\\s+")[1]);
    evidence.append(" boot ").append(text(BOOT_ID)).append(backing(sys));
    return new ChangeStamp(evidence.toString());
  }

  /** A partition has no queue, so use the setting of its disk in the parent directory. */
  private static boolean countsWrites(Path sys) throws IOException {
    Path real = sys.toRealPath();
    Path own = real.resolve("queue/iostats");
    Path disk = real.resolveSibling("queue/iostats");
    if (Files.isReadable(own)) return text(own).equals("1");
    return Files.isReadable(disk) && text(disk).equals("1");
  }

  /** Evidence of writes to a loop device's backing file; such writes may bypass the device. */
  private String backing(Path sys) throws IOException {
    Path file = sys.resolve("loop/backing_file");
    if (!Files.isReadable(file)) return "";
    try {
      return " backing file " + evidenceOf(Path.of(text(file)));
    } catch (NoSuchFileException e) {
      return " backing file deleted";
    }
  }

  private static boolean isOnNetwork(Path path) throws IOException {
    String type = Files.getFileStore(path).type();
    return NETWORK_FILE_SYSTEMS.contains(type) || type.startsWith("fuse.");
  }

  private static String text(Path path) throws IOException {
    return Files.readString(path).strip();
  }

  /** An interrupt does not cut the wait short; the interrupt status is preserved. */
  private void sleep() {
    boolean interrupted = Thread.interrupted();
    boolean slept = false;
    while (!slept) {
      try {
        env.sleep(TICK);
        slept = true;
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) Thread.currentThread().interrupt();
  }
}
