package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices.Caching;
import io.backstay.server.RoleParts;
import io.backstay.storage.StorageVolume.Restoring;
import io.backstay.volume.VolumeStore;
import java.io.IOException;
import java.util.Optional;

/**
 * The file or block device that an in-place restore is about to overwrite. The path must hold the
 * volume's own device, an empty device, or nothing. Other data is never overwritten.
 */
record SourceDevice(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged) {
  /**
   * @throws RefusedException if the path leads to a file or device that is not the volume's
   */
  void requireOwn(ProtectionRecord record, Optional<Restoring> restoring)
      throws RefusedException, IOException {
    DeviceFacts facts = parts.devices().examine(record.device());
    boolean isOwnFile = logged.isOwnData(record);
    String attempted = "restore %s to %s".formatted(record.volume(), record.device());
    if (facts.kind() == DeviceFacts.Kind.ABSENT && !isOwnFile && !record.source().isFile())
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_FOUND, "the volume's device does not exist")
              .attempted(attempted)
              .found("nothing exists at that path")
              .next(
                  "attach a device of at least %d bytes at that path"
                      .formatted(record.sizeBytes())));
    boolean isEmpty = facts.kind() != DeviceFacts.Kind.BLOCK_DEVICE && facts.sizeBytes() == 0;
    if (isEmpty || isOwnFile) return;
    boolean isOurs = restoring.filter(value -> value.device().equals(facts.identity())).isPresent();
    if (!isOurs && !facts.empty() && !logged.paths().isSource(record))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.SOURCE_REPLACED, "a different file or device is at the volume's path")
              .attempted(attempted)
              .found("it contains data and is not the volume's original device")
              .next(
                  "attach the volume's original device. To overwrite the current one instead,"
                      + " wipe it first (run wipefs -a, or delete the file)"));
    if (facts.sizeBytes() < record.sizeBytes())
      throw new RefusedException(
          Refusal.of(RefusalCode.TOO_SMALL, "the device is smaller than the volume")
              .attempted(attempted)
              .found(
                  "%d bytes, but the volume needs %d"
                      .formatted(facts.sizeBytes(), record.sizeBytes()))
              .next("attach a larger device, or delete the file"));
  }

  /**
   * Before any change, checks that no other program uses the device. Applies only to plain volumes:
   * the device of a logged volume is open in this process, and is checked when it is opened for the
   * restore.
   *
   * @throws io.backstay.seam.InUseException if another program, such as a VM, writes to the device
   */
  void requireUnused(ProtectionRecord record) throws IOException {
    boolean isThere = parts.devices().examine(record.device()).kind() != DeviceFacts.Kind.ABSENT;
    if (record.kind() == VolumeKind.PLAIN && isThere)
      parts.devices().openAlone(record.device(), Caching.CACHED).close();
  }

  /**
   * Creates the file if it is missing, or extends it if it was truncated. First records durably
   * that the volume's data is gone, so that the empty file is never served.
   */
  void make(ProtectionRecord record) throws IOException {
    String path = record.device();
    DeviceFacts facts = parts.devices().examine(path);
    boolean isFile = facts.kind() != DeviceFacts.Kind.BLOCK_DEVICE;
    boolean isShort = isFile && facts.sizeBytes() < record.sizeBytes();
    if (!isShort && logged.paths().isSource(record)) return;
    store.update(record.volume(), before -> before.with(before.restoring().orElseThrow().begun()));
    if (facts.sizeBytes() == 0) {
      parts.devices().create(path, record.sizeBytes()).close();
    } else if (isShort) {
      try (BlockDevice device = parts.devices().openAlone(path, Caching.CACHED)) {
        device.extend(record.sizeBytes());
        device.flush();
      }
    }
  }
}
