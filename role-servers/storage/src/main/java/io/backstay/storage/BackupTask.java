package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.storage.continuous.ContinuousBackupService;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wire.Command;
import io.backstay.wire.HashBackupLogStatus;
import java.io.IOException;
import java.util.Optional;

/** Sends a volume to an archive, either in full or as the changes since its newest point there. */
final class BackupTask<W extends Work.Backup> implements OperationTask<StorageVolumeMetadata, W> {
  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;
  private final ContinuousBackupService continuous;

  BackupTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged,
      ContinuousBackupService continuous) {
    this.context = context;
    this.store = store;
    this.logged = logged;
    this.continuous = continuous;
  }

  /** Refused on a standby: the image needs the log, which a standby does not send. */
  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, W backup)
      throws BackstayException {
    VolumeRecord record = before.record().orElseThrow();
    if (!record.isLogSentBy(context.config().name()))
      throw ErrorCode.WRONG_STATE
          .exception("this storage server is a standby for the volume")
          .attempted("back up %s from %s".formatted(start.volume(), context.config().name()))
          .found("the target is " + record.storage())
          .next("to change the target: backstay volume standby promote " + start.volume());
    Optional<ShippingSettings> shipping = before.record().flatMap(VolumeRecord::shipping);
    if (shipping.isEmpty() || !shipping.get().proxies().isEmpty()) return before;
    throw ErrorCode.WRONG_STATE
        .exception("no proxy is set for the volume")
        .attempted("back up " + start.volume())
        .found("no server to forward the volume's log to the archive")
        .next("set a proxy: backstay volume set %s --proxy p0".formatted(start.volume()));
  }

  private Optional<HashBackupLogStatus> comparison(RunningOperation operation, W backup) {
    return backup instanceof Work.HashBackup
        ? Optional.of(new HashBackupLogStatus(logged.releasedGid(operation.volume())))
        : Optional.empty();
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(RunningOperation operation, W backup)
      throws BackstayException, IOException, InterruptedException {
    StorageVolumeMetadata volume = store.get(operation.volume());
    VolumeRecord record = volume.record().orElseThrow();
    if (record.kind() == VolumeKind.PLAIN) {
      ContinuousBackupService.Handover handover =
          continuous.suspendForBackup(record, backup.archive(), operation);
      Optional<StorageVolumeMetadata.LastBackup> newest =
          handover
              .newest()
              .map(point ->
                  new StorageVolumeMetadata.LastBackup(
                      point.gid(), point.stamp(), Optional.of(point.time())))
              .or(volume::backup);
      PlainBackupSender sender =
          new PlainBackupSender(
              context, logged.paths(), record, backup, handover.reservesGids(), newest);
      WorkResult.BackedUp done = sender.send(operation);
      return new Completion<>(
          done, before -> before.withBackup(done.gid(), sender.sentStamp(), done.time()));
    }
    LoggedVolume served = logged.requireServed(operation.volume(), volume);
    return new Completion<>(
        new LoggedBackupSender(context, record, backup, served, comparison(operation, backup))
            .send(operation),
        before -> before.asShipping(context.config().name()));
  }
}
