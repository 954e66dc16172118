package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Shipping;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Comparison;
import java.io.IOException;
import java.util.Optional;

/** Sends a volume to an archive, either in full or as the changes since its newest point there. */
record BackupWork<W extends Work.Backup>(
    RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged)
    implements Task<StorageVolume, W> {
  /** Refused on a standby: the image needs the log, which a standby does not send (rule X4). */
  @Override
  public StorageVolume admit(StorageVolume before, Command.Start start, W backup)
      throws RefusedException {
    ProtectionRecord record = before.record().orElseThrow();
    if (!record.sendsLog(parts.config().name()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "this storage server is a standby for the volume")
              .attempted("back up %s from %s".formatted(start.volume(), parts.config().name()))
              .found("the target is " + record.storage())
              .next("to change the target: backstay volume standby promote " + start.volume()));
    Optional<Shipping> shipping = before.record().flatMap(ProtectionRecord::shipping);
    if (shipping.isEmpty() || !shipping.get().proxies().isEmpty()) return before;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "no proxy is set for the volume")
            .attempted("back up " + start.volume())
            .found("no server to forward the volume's log to the archive")
            .next("set a proxy: backstay volume set %s --proxy p0".formatted(start.volume())));
  }

  private Optional<Comparison> comparison(RunningOperation operation, W backup) {
    return backup instanceof Work.HashBackup
        ? Optional.of(new Comparison(logged.letGoGid(operation.volume())))
        : Optional.empty();
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, W backup)
      throws RefusedException, IOException, InterruptedException {
    StorageVolume volume = store.get(operation.volume());
    ProtectionRecord record = volume.record().orElseThrow();
    if (record.kind() == VolumeKind.PLAIN) {
      PlainBackupSender sender =
          new PlainBackupSender(
              parts,
              logged.paths(),
              record,
              backup,
              backup instanceof Work.HashBackup,
              volume.backup());
      WorkResult.BackedUp done = sender.send(operation);
      return new Conclusion<>(
          done, before -> before.backedUp(done.gid(), sender.sent(), done.time()));
    }
    LoggedVolume served = logged.served(operation.volume(), volume);
    return new Conclusion<>(
        new LoggedBackupSender(parts, record, backup, served, comparison(operation, backup))
            .send(operation),
        before -> before.followed(parts.config().name()));
  }
}
