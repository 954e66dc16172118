package io.backstay.storage;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.CannotFreezeException;
import io.backstay.server.RoleParts;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;

/** Takes a snapshot of a logged volume (rule M1). */
record SnapshotWork(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged)
    implements Task<StorageVolume, Work.Snapshot> {
  @Override
  public StorageVolume admit(StorageVolume before, Command.Start start, Work.Snapshot snapshot) {
    return before;
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, Work.Snapshot snapshot)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    try (var _ = parts.devices().prepare(volume)) {
      return new Conclusion<>(
          new WorkResult.SnapshotMade(
              logged
                  .served(volume, store.get(volume))
                  .snapshot(snapshot.label(), Optional.of(operation.operation()))),
          before -> before);
    } catch (CannotFreezeException e) {
      throw hookFailed(volume, e);
    }
  }

  static RefusedException hookFailed(String volume, CannotFreezeException e) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, e.getMessage())
            .attempted("take a snapshot of " + volume)
            .next(e.next()));
  }
}
