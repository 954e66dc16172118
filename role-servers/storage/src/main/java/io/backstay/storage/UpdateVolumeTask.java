package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.UnusablePathException;
import io.backstay.server.PathErrors;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies a newer record to a volume. The record may contain more changes than one command asked
 * for, because the catalog may be several versions ahead.
 */
final class UpdateVolumeTask<W extends Work.RecordUpdate>
    implements OperationTask<StorageVolumeMetadata, W> {
  private static final Logger LOG = LoggerFactory.getLogger(UpdateVolumeTask.class);

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;
  private final Function<VolumeRecord, WorkResult> result;

  /**
   * @param result creates the result of the operation
   */
  UpdateVolumeTask(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged,
      Function<VolumeRecord, WorkResult> result) {
    this.context = context;
    this.store = store;
    this.logged = logged;
    this.result = result;
  }

  @Override
  public StorageVolumeMetadata admit(
      StorageVolumeMetadata before, Command.StartOperation start, W work)
      throws BackstayException, IOException {
    VolumeRecord known = before.record().orElseThrow();
    VolumeRecord next = context.recordVerifier().verify(work.record());
    known.requireValidUpdate(next);
    if (isMovedElsewhere(next)) return before;
    if (next.sizeBytes() != known.sizeBytes()) checkSize(before, known, next);
    logged.paths().requireFree(next);
    if (!next.device().equals(known.device())) logged.paths().requireSource(next);
    return before;
  }

  /** Whether another server now reads this plain volume's source. The local file is left as is. */
  private boolean isMovedElsewhere(VolumeRecord next) {
    return next.kind() == VolumeKind.PLAIN && !next.storage().equals(context.config().name());
  }

  private void release(VolumeRecord known) {
    try {
      logged.paths().release(known);
    } catch (IOException e) {
      LOG.warn("{}: its paths stay reserved until this server restarts", known.volume(), e);
    }
  }

  /** Checks that the volume can have the new size. Changes nothing. */
  private void checkSize(StorageVolumeMetadata before, VolumeRecord known, VolumeRecord next)
      throws BackstayException, IOException {
    String volume = before.volume();
    long served = logged.sizeBytes(volume).orElse(known.sizeBytes());
    VolumeResizeCheck change = new VolumeResizeCheck(volume, served, next.sizeBytes());
    change.requireNoShrink();
    if (logged.hasManagedDataFile(next))
      VolumeOvercommitCheck.requirePlausibleSize(
          volume, next.sizeBytes(), store.ensureVolumeDirectory(volume).usableBytes());
    else
      change.requireDeviceLargeEnough(
          next.device(), context.devices().examine(next.device()).sizeBytes());
  }

  @Override
  public Completion<StorageVolumeMetadata> attempt(RunningOperation operation, W work)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord next = context.recordVerifier().verify(work.record());
    StorageVolumeMetadata volume = store.get(operation.volume());
    VolumeRecord known = volume.record().orElseThrow();
    if (isMovedElsewhere(next))
      return new Completion<>(
          result.apply(next), StorageVolumeMetadata::clear, () -> release(known));
    logged.paths().requirePermitted(next);
    logged.paths().claim(next);
    // The record may already have been adopted during a log transfer, which does not resize the
    // volume.
    long served = logged.sizeBytes(known.volume()).orElse(known.sizeBytes());
    if (next.kind() == VolumeKind.LOGGED && next.sizeBytes() != served) resize(volume, next);
    return new Completion<>(
        result.apply(next),
        before -> before.withRecordIfNewer(work.record(), next, context.config().name()),
        () -> {
          VolumeRecord now = store.get(operation.volume()).record().orElseThrow();
          logged.paths().releaseFormer(known, now);
          logged.applyRecord(now);
          logged.serveIfReady(now.volume());
        });
  }

  private void resize(StorageVolumeMetadata volume, VolumeRecord next)
      throws BackstayException, IOException, InterruptedException {
    try {
      logged.resize(volume, next);
    } catch (UnusablePathException e) {
      throw PathErrors.throwIfPermanent(e, "make %s larger".formatted(volume.volume()));
    }
  }

  @Override
  public StorageVolumeMetadata metadataAfterAbort(
      StorageVolumeMetadata before, LedgerEntry entry, W work) {
    logged.paths().rollBackClaims(work.record(), before.record());
    return before;
  }
}
