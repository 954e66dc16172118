package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.SizeChange;
import io.backstay.model.VolumeKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.UnusablePathException;
import io.backstay.server.PathRefusal;
import io.backstay.server.RoleParts;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies a newer record to a volume. The record may contain more changes than one command asked
 * for, because the catalog may be several versions ahead.
 *
 * @param result creates the result of the operation
 */
record UpdateSource<W extends Work.NewRecord>(
    RoleParts parts,
    VolumeStore<StorageVolume> store,
    LoggedVolumes logged,
    Function<ProtectionRecord, WorkResult> result)
    implements Task<StorageVolume, W> {
  private static final Logger LOG = LoggerFactory.getLogger(UpdateSource.class);

  @Override
  public StorageVolume admit(StorageVolume before, Command.Start start, W work)
      throws RefusedException, IOException {
    ProtectionRecord known = before.record().orElseThrow();
    ProtectionRecord next = parts.records().check(work.record());
    known.requireNext(next);
    if (isMovedAway(next)) return before;
    if (next.sizeBytes() != known.sizeBytes()) checkSize(before, known, next);
    logged.paths().requireFree(next);
    if (!next.device().equals(known.device())) logged.paths().requireSource(next);
    return before;
  }

  /** Whether another server now reads this plain volume's source. The local file is left as is. */
  private boolean isMovedAway(ProtectionRecord next) {
    return next.kind() == VolumeKind.PLAIN && !next.storage().equals(parts.config().name());
  }

  private void release(ProtectionRecord known) {
    try {
      logged.paths().end(known);
    } catch (IOException e) {
      LOG.warn("{}: its paths stay reserved until this server restarts", known.volume(), e);
    }
  }

  /** Checks that the volume can have the new size. Changes nothing (rule L9). */
  private void checkSize(StorageVolume before, ProtectionRecord known, ProtectionRecord next)
      throws RefusedException, IOException {
    String volume = before.volume();
    long served = logged.sizeBytes(volume).orElse(known.sizeBytes());
    SizeChange change = new SizeChange(volume, served, next.sizeBytes());
    change.requireGrowth();
    if (logged.isOwnData(next))
      OwnRoom.require(volume, next.sizeBytes(), store.directory(volume).usableBytes());
    else change.requireRoom(next.device(), parts.devices().examine(next.device()).sizeBytes());
  }

  @Override
  public Conclusion<StorageVolume> attempt(RunningOperation operation, W work)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord next = parts.records().check(work.record());
    StorageVolume volume = store.get(operation.volume());
    ProtectionRecord known = volume.record().orElseThrow();
    if (isMovedAway(next))
      return new Conclusion<>(result.apply(next), StorageVolume::clear, () -> release(known));
    logged.paths().requirePermitted(next);
    logged.paths().take(next);
    // The record may already have been adopted during a log transfer, which does not resize the
    // volume (rule M3).
    long served = logged.sizeBytes(known.volume()).orElse(known.sizeBytes());
    if (next.kind() == VolumeKind.LOGGED && next.sizeBytes() != served) resize(volume, next);
    return new Conclusion<>(
        result.apply(next),
        before -> before.under(work.record(), next, parts.config().name()),
        () -> {
          ProtectionRecord now = store.get(operation.volume()).record().orElseThrow();
          logged.paths().endFormer(known, now);
          logged.follow(now);
          logged.serveIfReady(now.volume());
        });
  }

  private void resize(StorageVolume volume, ProtectionRecord next)
      throws RefusedException, IOException, InterruptedException {
    try {
      logged.resize(volume, next);
    } catch (UnusablePathException e) {
      throw PathRefusal.unlessPassing(e, "make %s larger".formatted(volume.volume()));
    }
  }

  @Override
  public StorageVolume givenUp(StorageVolume before, LedgerEntry entry, W work) {
    logged.paths().giveUp(work.record(), before.record());
    return before;
  }
}
