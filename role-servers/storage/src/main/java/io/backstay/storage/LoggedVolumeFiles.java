package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.DeviceInfo;
import io.backstay.platform.DeviceProvider.CacheMode;
import io.backstay.platform.SharedMemoryStore;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogDecommissioner;
import io.backstay.storage.log.LogResetter;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.util.Optional;

/** Creates the files and devices of logged volumes, and deletes their logs. */
final class LoggedVolumeFiles {
  private final ServerContext context;
  private final SharedMemoryStore memories;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LogSettings defaults;

  LoggedVolumeFiles(
      ServerContext context,
      SharedMemoryStore memories,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LogSettings defaults) {
    this.context = context;
    this.memories = memories;
    this.store = store;
    this.defaults = defaults;
  }

  LogContext logContext(VolumeRecord record) throws IOException {
    if (record.kind() != VolumeKind.LOGGED)
      throw new IllegalArgumentException(record.volume() + " has no log");
    WriteLogConfig plan = record.log().orElseThrow();
    return new LogContext(
        record.volume(),
        record.createdVersion().orElse(0L),
        store.ensureVolumeDirectory(record.volume()),
        context.devices(),
        memories,
        context.env(),
        record.device(),
        plan.path(),
        new LogSettings(
            (int) plan.tailBytes(),
            defaults.checkpointInterval(),
            plan.cutInterval(),
            plan.onFull(),
            defaults.cutBytes()));
  }

  /** Creates the data device and log. Safe to retry, because the volume is not served yet. */
  void create(VolumeRecord record) throws BackstayException, IOException {
    new ManagedVolumeFiles(store.ensureVolumeDirectory(record.volume()))
        .deleteUnused(record.volume());
    createMissing(record.device(), record.sizeBytes());
    createLog(record, Optional.empty());
  }

  /**
   * Creates the log for existing data. Safe to retry.
   *
   * @param lacking describes archived data that this device lacks; unless it is empty, backups are
   *     suspended until an operator decides
   */
  void createLog(VolumeRecord record, Optional<String> lacking) throws IOException {
    WriteLogConfig plan = record.log().orElseThrow();
    LogDecommissioner.deleteTailAndStateFiles(logContext(record));
    createMissing(plan.path(), plan.sizeBytes() / LogLayout.LOG_BLOCK * LogLayout.LOG_BLOCK);
    // Check that no mount, volume group or virtual machine uses the data device. The log device is
    // checked when it is formatted.
    context.devices().openExclusive(record.device(), CacheMode.DIRECT).close();
    if (lacking.isEmpty()) LoggedVolume.formatLog(logContext(record), record.sizeBytes());
    else LoggedVolume.formatLogAsRolledBack(logContext(record), record.sizeBytes(), lacking.get());
  }

  private void createMissing(String path, long sizeBytes) throws IOException {
    DeviceInfo info = context.devices().examine(path);
    boolean missing =
        info.kind() == DeviceInfo.Kind.ABSENT
            || info.kind() == DeviceInfo.Kind.FILE && info.sizeBytes() == 0;
    if (missing) context.devices().create(path, sizeBytes).close();
  }

  /**
   * Creates a new log after a restore, because the old log is lost or does not match the restored
   * data. A damaged log file is kept next to the new one.
   */
  void restartLog(VolumeRecord record) throws IOException {
    WriteLogConfig plan = record.log().orElseThrow();
    ManagedVolumeFiles own = new ManagedVolumeFiles(store.ensureVolumeDirectory(record.volume()));
    if (plan.path().equals(own.location().log())
        && !LogDecommissioner.hasCompleteLog(logContext(record))) own.quarantineLog();
    createMissing(plan.path(), plan.sizeBytes() / LogLayout.LOG_BLOCK * LogLayout.LOG_BLOCK);
    LogResetter.discardLogAndRestart(logContext(record), record.sizeBytes());
  }

  void deleteLog(VolumeRecord record) throws IOException {
    new ManagedVolumeFiles(store.ensureVolumeDirectory(record.volume())).deleteLog();
    LogDecommissioner.deleteTailAndStateFiles(logContext(record));
  }
}
