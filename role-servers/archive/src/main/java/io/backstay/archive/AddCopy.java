package io.backstay.archive;

import io.backstay.archive.bucket.Buckets;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.repair.MetadataRebuild;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds a volume to this archive. If the volume was cleared earlier, its points are undeleted (rule
 * U13). If its metadata was lost, its existing images are reused.
 */
record AddCopy(
    RoleParts parts, VolumeStore<ArchiveVolume> store, DeletedVolumes deleted, Buckets buckets)
    implements Task<ArchiveVolume, Work.AddVolume> {
  private static final Logger LOG = LoggerFactory.getLogger(AddCopy.class);

  static boolean isSame(ArchiveVolume before, Work.AddVolume add) {
    return before.signed().isPresent()
        && before.signed().get().content().equals(add.record().content());
  }

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.AddVolume add)
      throws RefusedException {
    ProtectionRecord record = parts.records().check(add.record());
    String server = parts.config().name();
    if (record.volume().equals(start.volume()) && record.copies().contains(server)) return before;
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "the record is for a different volume or archive")
            .attempted("add %s on %s".formatted(start.volume(), server))
            .found("a record for %s on %s".formatted(record.volume(), record.copies())));
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.AddVolume add)
      throws RefusedException, IOException {
    ProtectionRecord record = parts.records().check(add.record());
    if (store.get(operation.volume()).state() == ArchiveVolume.State.CLEAR)
      deleted.bringBack(add.record(), record);
    Optional<ArchiveVolume> found = foundAgain(store.get(operation.volume()), add.record(), record);
    // A bucket may still have points that this archive has lost, and their gids must not be issued
    // again. Each of them is below the epoch, because each backup took an epoch of its own.
    long firstGid = buckets.isEmpty() ? 0 : operation.entry().epoch() - 1;
    return new Conclusion<>(
        new WorkResult.VolumeAdded(record.sizeBytes()),
        before ->
            isSame(before, add)
                ? before
                : found
                    .map(again -> again.with(before.ledger()))
                    .orElseGet(() -> before.ready(add.record(), record).issuingFrom(firstGid)));
  }

  /** Finds the files of a volume that lost its metadata (rule X9). A new volume has none. */
  private Optional<ArchiveVolume> foundAgain(
      ArchiveVolume volume, Signed signed, ProtectionRecord record) throws IOException {
    if (!volume.isNew()) return Optional.empty();
    MetadataRebuild.Found found =
        MetadataRebuild.of(
            store.directory(record.volume()), store.cache(record.volume()), signed, record);
    for (String left : found.left()) LOG.warn("{}: not used: {}", record.volume(), left);
    if (found.metadata().images().isEmpty()) return Optional.empty();
    LOG.warn(
        "{}: the volume's metadata was lost and has been rebuilt from {} images and their diffs",
        record.volume(),
        found.metadata().images().size());
    return Optional.of(found.metadata());
  }
}
