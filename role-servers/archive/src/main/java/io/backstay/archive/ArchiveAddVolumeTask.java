package io.backstay.archive;

import io.backstay.archive.bucket.BucketRegistry;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.repair.MetadataRebuilder;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds a volume to this archive. If the volume was deleted earlier, its points are undeleted. If
 * its metadata was lost, its existing images are reused.
 */
final class ArchiveAddVolumeTask implements OperationTask<ArchiveVolumeMetadata, Work.AddVolume> {
  private static final Logger LOG = LoggerFactory.getLogger(ArchiveAddVolumeTask.class);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final VolumeTrash deleted;
  private final BucketRegistry buckets;

  ArchiveAddVolumeTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      VolumeTrash deleted,
      BucketRegistry buckets) {
    this.context = context;
    this.store = store;
    this.deleted = deleted;
    this.buckets = buckets;
  }

  static boolean hasSameRecord(ArchiveVolumeMetadata before, Work.AddVolume add) {
    return before.signed().isPresent()
        && before.signed().get().content().equals(add.record().content());
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.AddVolume add)
      throws BackstayException {
    VolumeRecord record = context.recordVerifier().verify(add.record());
    String server = context.config().name();
    if (record.volume().equals(start.volume()) && record.allArchives().contains(server))
      return before;
    throw ErrorCode.BAD_INPUT
        .exception("the record is for a different volume or archive")
        .attempted("add %s on %s".formatted(start.volume(), server))
        .found("a record for %s on %s".formatted(record.volume(), record.allArchives()));
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, Work.AddVolume add)
      throws BackstayException, IOException {
    VolumeRecord record = context.recordVerifier().verify(add.record());
    if (store.get(operation.volume()).state() == ArchiveVolumeMetadata.State.CLEAR)
      deleted.undelete(add.record(), record);
    Optional<ArchiveVolumeMetadata> found =
        rebuildMetadata(store.get(operation.volume()), add.record(), record);
    // A bucket may still have points that this archive has lost, and their gids must not be issued
    // again. Each of them is below the epoch, because each backup took an epoch of its own.
    long firstGid = buckets.isEmpty() ? 0 : operation.ledgerEntry().epoch() - 1;
    return new Completion<>(
        new WorkResult.VolumeAdded(record.sizeBytes()),
        before ->
            hasSameRecord(before, add)
                ? before
                : found
                    .map(rebuilt -> rebuilt.withLedger(before.ledger()))
                    .orElseGet(
                        () -> before.asSyncReady(add.record(), record).withMinNextGid(firstGid)));
  }

  /** Finds the files of a volume that lost its metadata. A new volume has none. */
  private Optional<ArchiveVolumeMetadata> rebuildMetadata(
      ArchiveVolumeMetadata volume, SignedContent signed, VolumeRecord record) throws IOException {
    if (!volume.hasNeverStoredData()) return Optional.empty();
    MetadataRebuilder.Result result =
        MetadataRebuilder.rebuild(
            store.ensureVolumeDirectory(record.volume()),
            store.cacheDirectory(record.volume()),
            signed,
            record);
    for (String left : result.skipped()) LOG.warn("{}: not used: {}", record.volume(), left);
    if (result.metadata().images().isEmpty()) return Optional.empty();
    LOG.warn(
        "{}: the volume's metadata was lost and has been rebuilt from {} images and their diffs",
        record.volume(),
        result.metadata().images().size());
    return Optional.of(result.metadata());
  }
}
