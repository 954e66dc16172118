package io.backstay.storage;

import io.backstay.metadata.MirroredFile;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.ChangeStamp;
import io.backstay.platform.DeviceProvider;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Instant;
import java.util.Optional;

/**
 * Notes when a converted disk may have been written to directly. While its volume is served, the
 * disk is open exclusively. At other times, only its change stamp shows writes, and no stamp
 * survives a reboot.
 */
final class UnloggedWriteDetector {
  private static final String FILE = "bypass-watch";

  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final DeviceProvider devices;
  private final Env env;

  UnloggedWriteDetector(
      VolumeMetadataStore<StorageVolumeMetadata> store, DeviceProvider devices, Env env) {
    this.store = store;
    this.devices = devices;
    this.env = env;
  }

  /**
   * @param closedWith the disk's stamp when the volume was last closed
   * @param exposedUntil when the volume was last opened without proof that it was unchanged
   */
  record SavedChangeStamp(ChangeStamp closedWith, Optional<Instant> exposedUntil) {}

  /**
   * Call before the volume is opened.
   *
   * @param wasReleased whether it was closed or the host has rebooted, as opposed to a server crash
   * @return when it was last exposed to other writers; points verified later are known to be right
   */
  Optional<Instant> beforeOpen(VolumeRecord record, boolean wasReleased) throws IOException {
    Optional<SavedChangeStamp> before = file(record).load();
    if (!wasReleased) return before.flatMap(SavedChangeStamp::exposedUntil);
    ChangeStamp stamp = devices.changeStamp(record.device());
    if (stamp.isKnown()
        && before.map(SavedChangeStamp::closedWith).filter(stamp::equals).isPresent())
      return before.get().exposedUntil();
    SavedChangeStamp exposed = new SavedChangeStamp(stamp, Optional.of(env.now()));
    file(record).writeDurably(exposed);
    return exposed.exposedUntil();
  }

  /** Call after the volume has been closed cleanly. */
  void afterClose(VolumeRecord record) throws IOException {
    Optional<Instant> exposedUntil = file(record).load().flatMap(SavedChangeStamp::exposedUntil);
    file(record)
        .writeDurably(new SavedChangeStamp(devices.changeStamp(record.device()), exposedUntil));
  }

  private MirroredFile<SavedChangeStamp> file(VolumeRecord record) throws IOException {
    return new MirroredFile<>(
        store.ensureVolumeDirectory(record.volume()), FILE, SavedChangeStamp.class);
  }
}
