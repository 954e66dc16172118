package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CannotFreezeException;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;

/** Takes a snapshot of a logged volume. */
final class SnapshotTask implements OperationTask<StorageVolumeMetadata, Work.Snapshot> {
  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;

  SnapshotTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, Work.Snapshot snapshot) {
    return before;
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(
      RunningOperation operation, Work.Snapshot snapshot)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    try (var _ = context.devices().quiesce(volume)) {
      return new Completion<>(
          new WorkResult.SnapshotMade(
              logged
                  .requireServed(volume, store.get(volume))
                  .takeSnapshot(snapshot.label(), Optional.of(operation.operationId()))),
          before -> before);
    } catch (CannotFreezeException e) {
      throw hookError(volume, e);
    }
  }

  static BackstayException hookError(String volume, CannotFreezeException e) {
    return ErrorCode.WRONG_STATE
        .exception(e.getMessage())
        .attempted("take a snapshot of " + volume)
        .next(e.nextStep());
  }
}
