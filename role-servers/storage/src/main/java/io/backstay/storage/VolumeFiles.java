package io.backstay.storage;

import io.backstay.model.LogPlan;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.seam.DeviceFacts;
import io.backstay.seam.Devices.Caching;
import io.backstay.seam.SharedMemories;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.AppliedLog;
import io.backstay.storage.log.LogRestart;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.VolumeParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wlog.LogLayout;
import java.io.IOException;
import java.util.Optional;

/** Creates the files and devices of logged volumes, and deletes their logs. */
record VolumeFiles(
    RoleParts parts, SharedMemories memories, VolumeStore<StorageVolume> store, LogSettings usual) {

  VolumeParts of(ProtectionRecord record) throws IOException {
    if (record.kind() != VolumeKind.LOGGED)
      throw new IllegalArgumentException(record.volume() + " has no log");
    LogPlan plan = record.log().orElseThrow();
    return new VolumeParts(
        record.volume(),
        record.born().orElse(0L),
        store.directory(record.volume()),
        parts.devices(),
        memories,
        parts.time(),
        record.device(),
        plan.path(),
        new LogSettings(
            (int) plan.tailBytes(),
            usual.checkpointInterval(),
            plan.cutInterval(),
            plan.onFull(),
            usual.cutBytes()));
  }

  /** Creates the data device and log. Safe to retry, because the volume is not served yet. */
  void make(ProtectionRecord record) throws RefusedException, IOException {
    new OwnFiles(store.directory(record.volume())).deleteUnused(record.volume());
    createMissing(record.device(), record.sizeBytes());
    makeLog(record, Optional.empty());
  }

  /**
   * Creates the log for existing data. Safe to retry.
   *
   * @param lacking describes archived data that this device lacks; unless it is empty, backups are
   *     suspended until an operator decides (rule P3)
   */
  void makeLog(ProtectionRecord record, Optional<String> lacking) throws IOException {
    LogPlan plan = record.log().orElseThrow();
    AppliedLog.delete(of(record));
    createMissing(plan.path(), plan.sizeBytes() / LogLayout.LOG_BLOCK * LogLayout.LOG_BLOCK);
    // Check that no mount, volume group or virtual machine uses the data device. The log device is
    // checked when it is formatted.
    parts.devices().openAlone(record.device(), Caching.DIRECT).close();
    if (lacking.isEmpty()) LoggedVolume.format(of(record), record.sizeBytes());
    else LoggedVolume.formatOld(of(record), record.sizeBytes(), lacking.get());
  }

  private void createMissing(String path, long sizeBytes) throws IOException {
    DeviceFacts facts = parts.devices().examine(path);
    boolean missing =
        facts.kind() == DeviceFacts.Kind.ABSENT
            || facts.kind() == DeviceFacts.Kind.FILE && facts.sizeBytes() == 0;
    if (missing) parts.devices().create(path, sizeBytes).close();
  }

  /**
   * Creates a new log after a restore, because the old log is lost or does not match the restored
   * data (rule P12). A damaged log file is kept next to the new one.
   */
  void restartLog(ProtectionRecord record) throws IOException {
    LogPlan plan = record.log().orElseThrow();
    OwnFiles own = new OwnFiles(store.directory(record.volume()));
    if (plan.path().equals(own.place().log()) && !AppliedLog.isThere(of(record))) own.keepLog();
    createMissing(plan.path(), plan.sizeBytes() / LogLayout.LOG_BLOCK * LogLayout.LOG_BLOCK);
    LogRestart.begin(of(record), record.sizeBytes());
  }

  void deleteLog(ProtectionRecord record) throws IOException {
    new OwnFiles(store.directory(record.volume())).deleteLog();
    AppliedLog.delete(of(record));
  }
}
