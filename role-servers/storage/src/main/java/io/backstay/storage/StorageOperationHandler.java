package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler;
import io.backstay.operation.OperationTask.BoundTask;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.storage.continuous.ContinuousBackupService;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Collection;

final class StorageOperationHandler implements OperationHandler<StorageVolumeMetadata> {
  private final ServerContext context;
  private final AddVolumeTask addTask;
  private final UpdateVolumeTask<Work.Resize> resizeTask;
  private final UpdateVolumeTask<Work.SetVolume> setTask;
  private final DeleteVolumeTask deleteTask;
  private final BackupTask<Work.FullBackup> fullBackupTask;
  private final BackupTask<Work.HashBackup> hashBackupTask;
  private final SnapshotTask snapshotTask;
  private final InPlaceRestoreTask restoreTask;

  StorageOperationHandler(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged,
      ContinuousBackupService continuous) {
    this.context = context;
    this.addTask = new AddVolumeTask(context, store, logged);
    this.resizeTask =
        new UpdateVolumeTask<>(
            context, store, logged, record -> new WorkResult.VolumeResized(record.sizeBytes()));
    this.setTask =
        new UpdateVolumeTask<>(
            context, store, logged, record -> new WorkResult.VolumeSet(record.version()));
    this.deleteTask = new DeleteVolumeTask(context, store, logged);
    this.fullBackupTask = new BackupTask<>(context, store, logged, continuous);
    this.hashBackupTask = new BackupTask<>(context, store, logged, continuous);
    this.snapshotTask = new SnapshotTask(context, store, logged);
    this.restoreTask = new InPlaceRestoreTask(context, store, logged);
  }

  @Override
  public BoundTask<StorageVolumeMetadata, ?> taskFor(Work work) throws BackstayException {
    if (!(work instanceof Work.StorageWork here))
      throw OperationHandler.unsupportedError("a storage", work);
    return switch (here) {
      case Work.AddVolume add -> new BoundTask<>(addTask, add);
      case Work.Resize resize -> new BoundTask<>(resizeTask, resize);
      case Work.SetVolume set -> new BoundTask<>(setTask, set);
      case Work.DeleteVolume deletion -> new BoundTask<>(deleteTask, deletion);
      case Work.FullBackup backup -> new BoundTask<>(fullBackupTask, backup);
      case Work.HashBackup backup -> new BoundTask<>(hashBackupTask, backup);
      case Work.Snapshot snapshot -> new BoundTask<>(snapshotTask, snapshot);
      case RestoreInPlaceRequest restore -> new BoundTask<>(restoreTask, restore);
    };
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, Collection<OperationKind> running)
      throws BackstayException, IOException {
    BoundTask<StorageVolumeMetadata, ?> boundTask = taskFor(start.work());
    if (start.work() instanceof Work.AddVolume add && AddVolumeTask.hasSameRecord(before, add))
      return before;
    VolumeKind kind = kind(before, start);
    if (kind == VolumeKind.PLAIN && start.work() instanceof Work.Snapshot)
      throw needsLogError(start);
    StorageVolumeMetadata.stateTable(kind)
        .requireAllowedTransition(start.volume(), before.state(), start.work().kind(), running);
    return boundTask.admit(before, start);
  }

  @Override
  public StorageVolumeMetadata metadataAfterParking(
      StorageVolumeMetadata before, LedgerEntry entry) {
    return entry.work() instanceof RestoreInPlaceRequest
        ? restoreTask.metadataAfterAbort(before)
        : before;
  }

  private VolumeKind kind(StorageVolumeMetadata before, Command.StartOperation start)
      throws BackstayException {
    if (before.record().isPresent()) return before.record().map(VolumeRecord::kind).get();
    return switch (start.work()) {
      case Work.AddVolume add -> context.recordVerifier().verify(add.record()).kind();
      case RestoreInPlaceRequest restore when restore.record().isPresent() ->
          context.recordVerifier().verify(restore.record().get()).kind();
      default -> VolumeKind.PLAIN;
    };
  }

  private static BackstayException needsLogError(Command.StartOperation start) {
    return ErrorCode.NEEDS_LOG
        .exception("a plain volume has no log")
        .attempted("take a snapshot of " + start.volume())
        .next("run a full backup, or add the volume as a logged volume");
  }
}
