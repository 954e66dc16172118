package io.backstay.storage;

import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.storage.log.LossNotAcceptedException;
import io.backstay.volume.GrantUse;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes a volume from this storage server. The data is kept; if the user asked to delete it, it
 * is purged after a few days (rule U13). Each step is durable before the next, and an interrupted
 * removal resumes after a restart:
 *
 * <ol>
 *   <li>apply the whole log, then stop serving the volume
 *   <li>rename the data file if the server created it, so that a new volume cannot use it
 *   <li>delete the log
 *   <li>remove the volume from the metadata; the result contains the path of the volume's data
 * </ol>
 */
record VolumeClear(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged)
    implements Task<StorageVolume, Work.ClearVolume> {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeClear.class);

  @Override
  public StorageVolume admit(StorageVolume before, Command.Start start, Work.ClearVolume clear)
      throws RefusedException, IOException {
    logged.requireUnused(before.volume());
    // Rolling back a failed 'volume add' needs no grant: it undoes only that command's changes and
    // deletes no data.
    boolean isUndo = clear.grant().isEmpty() && !clear.deleteData() && wasAddedBy(before, start);
    return isUndo ? before : new GrantUse(parts).use(before, start, clear);
  }

  private static boolean wasAddedBy(StorageVolume volume, Command.Start start) {
    String run = Command.Start.runOf(start.operation());
    return volume.ledger().entries().stream()
        .filter(entry -> entry.work().kind() == OperationKind.ADD_VOLUME)
        .anyMatch(entry -> Command.Start.runOf(entry.operation()).equals(run));
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, Work.ClearVolume clear)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord record = store.get(operation.volume()).record().orElseThrow();
    Optional<String> data =
        record.kind() == VolumeKind.LOGGED
            ? withoutLog(operation, record, clear)
            : Optional.of(record.device());
    parts.devices().forget(record.volume());
    logged.attachments().remove(record.volume());
    return new Conclusion<>(
        new WorkResult.VolumeCleared(data), StorageVolume::clear, () -> endUse(record));
  }

  private void endUse(ProtectionRecord record) {
    try {
      logged.paths().end(record);
    } catch (IOException e) {
      LOG.warn("{}: its paths stay reserved until this server restarts", record.volume(), e);
    }
  }

  /** Removes the log. Returns the path of the volume's data; empty if there is none. */
  private Optional<String> withoutLog(
      RunningOperation operation, ProtectionRecord record, Work.ClearVolume clear)
      throws RefusedException, IOException, InterruptedException {
    logged.requireUnused(record.volume());
    OwnFiles files = new OwnFiles(store.directory(record.volume()));
    boolean isOwn = logged.isOwnData(record);
    // After an incomplete restore, the log no longer matches the data (rule P12).
    boolean isInPart = store.get(record.volume()).state() == StorageVolume.State.RESTORING;
    // If the data file is missing, an earlier attempt already applied the log and moved or deleted
    // the file.
    if (isInPart) abandon(record.volume());
    else if (!isOwn || files.hasData()) complete(record, operation, clear.deleteData());
    LocalDate today = LocalDate.ofInstant(parts.holdClock().now(), ZoneOffset.UTC);
    Optional<String> data =
        isOwn ? files.keepData(record, today, clear.deleteData()) : Optional.of(record.device());
    logged.files().deleteLog(record);
    return data;
  }

  /** From here on, the volume is never served again. */
  private void abandon(String volume) throws IOException, InterruptedException {
    store.update(volume, StorageVolume::stopped);
    logged.abandon(volume);
  }

  private void complete(
      ProtectionRecord record, RunningOperation operation, boolean mayLackTheNewest)
      throws RefusedException, IOException, InterruptedException {
    String volume = record.volume();
    try {
      logged.complete(record, operation);
    } catch (IOException e) {
      if (mayLackTheNewest) {
        LOG.warn(
            "{}: the data kept from the cleared volume is missing the newest writes: {}",
            volume,
            e.getMessage());
        abandon(volume);
        return;
      }
      if (!(e instanceof LossNotAcceptedException)) throw e;
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the volume's newest writes cannot be recovered")
              .attempted("clear " + volume)
              .found(e.getMessage())
              .next(
                  "run 'backstay volume accept-loss %s' to keep the remaining data, then delete the volume again"
                      .formatted(volume)));
    }
  }
}
