package io.backstay.storage;

import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RestoreInPlace;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole;
import io.backstay.volume.Task.Assigned;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

final class StorageOperations implements OperationRole<StorageVolume> {
  private final RoleParts parts;
  private final AddSource adds;
  private final UpdateSource<Work.Resize> resizes;
  private final UpdateSource<Work.SetVolume> sets;
  private final VolumeClear clears;
  private final BackupWork<Work.FullBackup> fullBackups;
  private final BackupWork<Work.HashBackup> hashBackups;
  private final SnapshotWork snapshots;
  private final SourceRestore restores;

  StorageOperations(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged) {
    this.parts = parts;
    this.adds = new AddSource(parts, store, logged);
    this.resizes =
        new UpdateSource<>(
            parts, store, logged, record -> new WorkResult.VolumeResized(record.sizeBytes()));
    this.sets =
        new UpdateSource<>(
            parts, store, logged, record -> new WorkResult.VolumeSet(record.version()));
    this.clears = new VolumeClear(parts, store, logged);
    this.fullBackups = new BackupWork<>(parts, store, logged);
    this.hashBackups = new BackupWork<>(parts, store, logged);
    this.snapshots = new SnapshotWork(parts, store, logged);
    this.restores = new SourceRestore(parts, store, logged);
  }

  @Override
  public Assigned<StorageVolume, ?> assign(Work work) throws RefusedException {
    if (!(work instanceof Work.AtStorage here)) throw OperationRole.notHere("a storage", work);
    return switch (here) {
      case Work.AddVolume add -> new Assigned<>(adds, add);
      case Work.Resize resize -> new Assigned<>(resizes, resize);
      case Work.SetVolume set -> new Assigned<>(sets, set);
      case Work.ClearVolume clear -> new Assigned<>(clears, clear);
      case Work.FullBackup backup -> new Assigned<>(fullBackups, backup);
      case Work.HashBackup backup -> new Assigned<>(hashBackups, backup);
      case Work.Snapshot snapshot -> new Assigned<>(snapshots, snapshot);
      case RestoreInPlace restore -> new Assigned<>(restores, restore);
    };
  }

  @Override
  public StorageVolume admit(
      StorageVolume before, Command.Start start, Collection<OperationKind> running)
      throws RefusedException, IOException {
    Assigned<StorageVolume, ?> assigned = assign(start.work());
    if (start.work() instanceof Work.AddVolume add && AddSource.isSame(before, add)) return before;
    VolumeKind kind = kind(before, start);
    if (kind == VolumeKind.PLAIN && start.work() instanceof Work.Snapshot) throw needsLog(start);
    StorageVolume.table(kind).admit(start.volume(), before.state(), start.work().kind(), running);
    return assigned.admit(before, start);
  }

  @Override
  public StorageVolume parked(StorageVolume before, LedgerEntry entry) {
    return entry.work() instanceof RestoreInPlace ? restores.givenUp(before) : before;
  }

  private VolumeKind kind(StorageVolume before, Command.Start start) throws RefusedException {
    if (before.record().isPresent()) return before.record().map(ProtectionRecord::kind).get();
    return switch (start.work()) {
      case Work.AddVolume add -> parts.records().check(add.record()).kind();
      case RestoreInPlace restore when restore.record().isPresent() ->
          parts.records().check(restore.record().get()).kind();
      default -> VolumeKind.PLAIN;
    };
  }

  private static RefusedException needsLog(Command.Start start) {
    return new RefusedException(
        Refusal.of(RefusalCode.NEEDS_LOG, "a plain volume has no log")
            .attempted("take a snapshot of " + start.volume())
            .next("run a full backup, or add the volume as a logged volume"));
  }
}
