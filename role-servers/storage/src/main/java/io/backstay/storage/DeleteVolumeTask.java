package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.GrantRedeemer;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.storage.log.LossNotAcceptedException;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes a volume from this storage server. The data is kept; if the user asked to delete it, it
 * is purged after a few days. Each step is durable before the next, and an interrupted removal
 * resumes after a restart:
 *
 * <ol>
 *   <li>apply the whole log, then stop serving the volume
 *   <li>rename the data file if the server created it, so that a new volume cannot use it
 *   <li>delete the log
 *   <li>remove the volume from the metadata; the result contains the path of the volume's data
 * </ol>
 */
final class DeleteVolumeTask implements OperationTask<StorageVolumeMetadata, Work.DeleteVolume> {
  private static final Logger LOG = LoggerFactory.getLogger(DeleteVolumeTask.class);

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;

  DeleteVolumeTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, Work.DeleteVolume deletion)
      throws BackstayException, IOException {
    logged.requireUnused(before.volume());
    // Rolling back a failed 'volume add' needs no grant: it undoes only that command's changes and
    // deletes no data.
    boolean isUndo =
        deletion.grant().isEmpty() && !deletion.deleteData() && wasAddedBy(before, start);
    return isUndo ? before : new GrantRedeemer(context).redeem(before, start, deletion);
  }

  private static boolean wasAddedBy(StorageVolumeMetadata volume, Command.StartOperation start) {
    String run = Command.StartOperation.runIdOf(start.operation());
    return volume.ledger().entries().stream()
        .filter(entry -> entry.work().kind() == OperationKind.ADD_VOLUME)
        .anyMatch(entry -> Command.StartOperation.runIdOf(entry.operation()).equals(run));
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(
      RunningOperation operation, Work.DeleteVolume deletion)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord record = store.get(operation.volume()).record().orElseThrow();
    Optional<String> data =
        record.kind() == VolumeKind.LOGGED
            ? withoutLog(operation, record, deletion)
            : Optional.of(record.device());
    context.devices().removeHostConfig(record.volume());
    logged.attachments().removeDeviceAndConfig(record.volume());
    return new Completion<>(
        new WorkResult.VolumeDeleted(data),
        StorageVolumeMetadata::clear,
        () -> releasePaths(record));
  }

  private void releasePaths(VolumeRecord record) {
    try {
      logged.paths().release(record);
    } catch (IOException e) {
      LOG.warn("{}: its paths stay reserved until this server restarts", record.volume(), e);
    }
  }

  /** Removes the log. Returns the path of the volume's data; empty if there is none. */
  private Optional<String> withoutLog(
      RunningOperation operation, VolumeRecord record, Work.DeleteVolume deletion)
      throws BackstayException, IOException, InterruptedException {
    logged.requireUnused(record.volume());
    ManagedVolumeFiles files = new ManagedVolumeFiles(store.ensureVolumeDirectory(record.volume()));
    boolean isOwn = logged.hasManagedDataFile(record);
    // After an incomplete restore, the log no longer matches the data.
    boolean isInPart = store.get(record.volume()).state() == StorageVolumeMetadata.State.RESTORING;
    // If the data file is missing, an earlier attempt already applied the log and moved or deleted
    // the file.
    if (isInPart) abandon(record.volume());
    else if (!isOwn || files.hasData()) complete(record, operation, deletion.deleteData());
    LocalDate today = LocalDate.ofInstant(context.holdClock().now(), ZoneOffset.UTC);
    Optional<String> data =
        isOwn
            ? files.preserveData(record, today, deletion.deleteData())
            : Optional.of(record.device());
    logged.files().deleteLog(record);
    return data;
  }

  /** From here on, the volume is never served again. */
  private void abandon(String volume) throws IOException, InterruptedException {
    store.update(volume, StorageVolumeMetadata::asStopped);
    logged.forceStop(volume);
  }

  private void complete(VolumeRecord record, RunningOperation operation, boolean mayLackTheNewest)
      throws BackstayException, IOException, InterruptedException {
    String volume = record.volume();
    try {
      logged.drainAndApplyLog(record, operation);
    } catch (IOException e) {
      if (mayLackTheNewest) {
        LOG.warn(
            "{}: the data kept from the deleted volume is missing the newest writes: {}",
            volume,
            e.getMessage());
        abandon(volume);
        return;
      }
      if (!(e instanceof LossNotAcceptedException)) throw e;
      throw ErrorCode.WRONG_STATE
          .exception("the volume's newest writes cannot be recovered")
          .attempted("delete " + volume)
          .found(e.getMessage())
          .next(
              "run 'backstay volume accept-loss %s' to keep the remaining data, then delete the volume again"
                  .formatted(volume));
    }
  }
}
