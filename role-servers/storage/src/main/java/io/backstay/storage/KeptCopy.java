package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.BufferPool;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.AppliedLog;
import io.backstay.volume.RunningOperation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves a volume's data before an in-place restore overwrites it, if no point contains that data
 * (rule P12). The copy is stored next to the volume's file, or, for a block device, next to the
 * volume's metadata. The copy uses additional space unless the file system can share data between
 * files.
 */
record KeptCopy(RoleParts parts, LoggedVolumes logged) {
  private static final Logger LOG = LoggerFactory.getLogger(KeptCopy.class);
  private static final String END = ".before-restore";

  /** Percentage of the file system to leave free. */
  private static final int FREE_PERCENT = 5;

  /**
   * Creates the copy and makes it durable.
   *
   * @return path of the copy; empty if there is no data or too little space
   */
  Optional<String> keep(RunningOperation operation, ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.LOGGED) applyLog(record);
    Devices devices = parts.devices();
    boolean isFile = devices.examine(record.device()).kind() == DeviceFacts.Kind.FILE;
    String path = unused(isFile ? record.device() : logged.ownPlace(record.volume()).data());
    String partial = path + ".partial";
    devices.delete(partial);
    operation.step("copying the volume's current data to " + path, record.sizeBytes());
    boolean isThere =
        isFile && devices.cloneAs(record.device(), partial) || copy(operation, record, partial);
    if (!isThere) {
      LOG.warn(
          "{}: not enough space at {} for a copy of the volume's current data",
          record.volume(),
          path);
      return Optional.empty();
    }
    devices.rename(partial, path);
    LOG.info("{}: the data from before the restore is now in {}", record.volume(), path);
    return Optional.of(path);
  }

  /** The newest writes may be only in the log. */
  private void applyLog(ProtectionRecord record) throws InterruptedException {
    try {
      AppliedLog.complete(logged.files().of(record));
    } catch (IOException e) {
      LOG.warn(
          "{}: the log cannot be applied, so the copy lacks writes that exist only in the log",
          record.volume(),
          e);
    }
  }

  private String unused(String beside) throws IOException {
    String path = beside + END;
    for (int i = 2; parts.devices().examine(path).kind() != DeviceFacts.Kind.ABSENT; i++)
      path = "%s%s-%d".formatted(beside, END, i);
    return path;
  }

  private boolean copy(RunningOperation operation, ProtectionRecord record, String to)
      throws RefusedException, IOException, InterruptedException {
    Devices devices = parts.devices();
    long free = devices.freeBytes(to) - devices.fileSystemBytes(to) / 100 * FREE_PERCENT;
    if (free < record.sizeBytes()) return false;
    try (BlockDevice from = devices.openReadOnly(record.device());
        BlockDevice copy = devices.create(to, record.sizeBytes());
        BufferPool.Lease lease = parts.pool().take()) {
      copy(operation, from, copy, lease.buffer());
      copy.flush();
      return true;
    } catch (NoSpaceException e) {
      devices.delete(to);
      return false;
    }
  }

  private static void copy(
      RunningOperation operation, BlockDevice from, BlockDevice to, ByteBuffer buffer)
      throws RefusedException, IOException {
    long end = to.sizeBytes();
    for (long at = 0; at < end; at += buffer.limit()) {
      operation.checkpoint();
      at = from.nextData(at);
      buffer.clear().limit((int) Math.min(buffer.capacity(), end - at));
      from.read(at, buffer);
      to.write(at, buffer.flip());
    }
  }
}
