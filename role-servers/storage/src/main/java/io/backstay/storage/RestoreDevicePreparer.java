package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.server.ServerContext;
import io.backstay.storage.StorageVolumeMetadata.InPlaceRestoreState;
import java.io.IOException;
import java.util.Optional;

/**
 * The file or block device that an in-place restore is about to overwrite. The path must hold the
 * volume's own device, an empty device, or nothing. Other data is never overwritten.
 */
final class RestoreDevicePreparer {
  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;

  RestoreDevicePreparer(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  /**
   * @throws BackstayException if the path leads to a file or device that is not the volume's
   */
  void requireVolumeDevice(VolumeRecord record, Optional<InPlaceRestoreState> restoring)
      throws BackstayException, IOException {
    DeviceInfo info = context.devices().examine(record.device());
    boolean isOwnFile = logged.hasManagedDataFile(record);
    String attempted = "restore %s to %s".formatted(record.volume(), record.device());
    if (info.kind() == DeviceInfo.Kind.ABSENT && !isOwnFile && !record.source().isFile())
      throw ErrorCode.NOT_FOUND
          .exception("the volume's device does not exist")
          .attempted(attempted)
          .found("nothing exists at that path")
          .next("attach a device of at least %d bytes at that path".formatted(record.sizeBytes()));
    boolean isEmpty = info.kind() != DeviceInfo.Kind.BLOCK_DEVICE && info.sizeBytes() == 0;
    if (isEmpty || isOwnFile) return;
    boolean isOurs = restoring.filter(value -> value.device().equals(info.identity())).isPresent();
    if (!isOurs && !info.empty() && !logged.paths().matchesRecordedSource(record))
      throw ErrorCode.SOURCE_REPLACED
          .exception("a different file or device is at the volume's path")
          .attempted(attempted)
          .found("it contains data and is not the volume's original device")
          .next(
              "attach the volume's original device. To overwrite the current one instead,"
                  + " wipe it first (run wipefs -a, or delete the file)");
    if (info.sizeBytes() < record.sizeBytes())
      throw ErrorCode.TOO_SMALL
          .exception("the device is smaller than the volume")
          .attempted(attempted)
          .found(
              "%d bytes, but the volume needs %d".formatted(info.sizeBytes(), record.sizeBytes()))
          .next("attach a larger device, or delete the file");
  }

  /**
   * Before any change, checks that no other program uses the device. Applies only to plain volumes:
   * the device of a logged volume is open in this process, and is checked when it is opened for the
   * restore.
   *
   * @throws io.backstay.platform.DeviceInUseException if another program, such as a VM, writes to
   *     the device
   */
  void requireUnused(VolumeRecord record) throws IOException {
    boolean exists = context.devices().examine(record.device()).kind() != DeviceInfo.Kind.ABSENT;
    if (record.kind() == VolumeKind.PLAIN && exists)
      context.devices().openExclusive(record.device(), CacheMode.CACHED).close();
  }

  /**
   * Creates the file if it is missing, or extends it if it was truncated. First records durably
   * that the volume's data is gone, so that the empty file is never served.
   */
  void createOrExtend(VolumeRecord record) throws IOException {
    String path = record.device();
    DeviceInfo info = context.devices().examine(path);
    boolean isFile = info.kind() != DeviceInfo.Kind.BLOCK_DEVICE;
    boolean isShort = isFile && info.sizeBytes() < record.sizeBytes();
    if (!isShort && logged.paths().matchesRecordedSource(record)) return;
    store.update(
        record.volume(),
        before -> before.withRestoreState(before.restoring().orElseThrow().asBegun()));
    if (info.sizeBytes() == 0) {
      context.devices().create(path, record.sizeBytes()).close();
    } else if (isShort) {
      try (BlockDevice device = context.devices().openExclusive(path, CacheMode.CACHED)) {
        device.extend(record.sizeBytes());
        device.flush();
      }
    }
  }
}
