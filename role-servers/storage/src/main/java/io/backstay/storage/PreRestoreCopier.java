package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LogDecommissioner;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves a volume's data before an in-place restore overwrites it, if no point contains that data.
 * The copy is stored next to the volume's file, or, for a block device, next to the volume's
 * metadata. The copy uses additional space unless the file system can share data between files.
 */
final class PreRestoreCopier {
  private static final Logger LOG = LoggerFactory.getLogger(PreRestoreCopier.class);
  private static final String SUFFIX = ".before-restore";

  /** Percentage of the file system to leave free. */
  private static final int FREE_PERCENT = 5;

  private final ServerContext context;
  private final LoggedVolumeService logged;

  PreRestoreCopier(ServerContext context, LoggedVolumeService logged) {
    this.context = context;
    this.logged = logged;
  }

  /**
   * Creates the copy and makes it durable.
   *
   * @return path of the copy; empty if there is no data or too little space
   */
  Optional<String> saveCopy(RunningOperation operation, VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    if (record.kind() == VolumeKind.LOGGED) applyLog(record);
    DeviceProvider devices = context.devices();
    boolean isFile = devices.examine(record.device()).kind() == DeviceInfo.Kind.FILE;
    String path =
        unusedPath(isFile ? record.device() : logged.managedLocation(record.volume()).data());
    String partial = path + ".partial";
    devices.delete(partial);
    operation.setStep("copying the volume's current data to " + path, record.sizeBytes());
    boolean exists =
        isFile && devices.cloneFile(record.device(), partial) || copy(operation, record, partial);
    if (!exists) {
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
  private void applyLog(VolumeRecord record) throws InterruptedException {
    try {
      LogDecommissioner.applyAll(logged.files().logContext(record));
    } catch (IOException e) {
      LOG.warn(
          "{}: the log cannot be applied, so the copy lacks writes that exist only in the log",
          record.volume(),
          e);
    }
  }

  private String unusedPath(String beside) throws IOException {
    String path = beside + SUFFIX;
    for (int i = 2; context.devices().examine(path).kind() != DeviceInfo.Kind.ABSENT; i++)
      path = "%s%s-%d".formatted(beside, SUFFIX, i);
    return path;
  }

  private boolean copy(RunningOperation operation, VolumeRecord record, String to)
      throws BackstayException, IOException, InterruptedException {
    DeviceProvider devices = context.devices();
    long free = devices.freeBytes(to) - devices.fileSystemBytes(to) / 100 * FREE_PERCENT;
    if (free < record.sizeBytes()) return false;
    try (BlockDevice from = devices.openReadOnly(record.device());
        BlockDevice copy = devices.create(to, record.sizeBytes());
        BufferPool.Lease lease = context.bufferPool().acquire()) {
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
      throws BackstayException, IOException {
    long end = to.sizeBytes();
    for (long at = 0; at < end; at += buffer.limit()) {
      operation.throwIfStopped();
      at = from.nextDataOffset(at);
      buffer.clear().limit((int) Math.min(buffer.capacity(), end - at));
      from.read(at, buffer);
      to.write(at, buffer.flip());
    }
  }
}
