package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.retention.RemovalValidator;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.GrantRedeemer;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import io.backstay.wire.VolumeInUseCheck;
import java.io.IOException;
import java.util.Optional;

/**
 * Removes a volume and all its points from this archive. The points stay recoverable for a few
 * days. If the volume is already quarantined, its points are deleted permanently.
 */
final class ArchiveDeleteVolumeTask
    implements OperationTask<ArchiveVolumeMetadata, Work.DeleteVolume> {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final RemovalValidator validator;
  private final VolumeTrash deleted;

  ArchiveDeleteVolumeTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points,
      RemovalValidator validator,
      VolumeTrash deleted) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.validator = validator;
    this.deleted = deleted;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.DeleteVolume deletion)
      throws BackstayException {
    validator.requireNotHeld(
        RemovalValidator.metadataWithoutReplicaHolds(before), start, gid -> true);
    deleted.requirePurgeable(before);
    return before.images().isEmpty()
        ? before
        : new GrantRedeemer(context).redeem(before, start, deletion);
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, Work.DeleteVolume deletion)
      throws BackstayException, IOException, InterruptedException {
    ArchiveVolumeMetadata volume = store.get(operation.volume());
    // Check again: clients may have connected while this operation was waiting to run.
    if (!volume.images().isEmpty() && !Names.isQuarantined(volume.volume()))
      for (String storage : volume.record().get().storages())
        VolumeInUseCheck.requireUnused(context.servers(), storage, volume.volume());
    boolean isPermanent = volume.images().isEmpty() || Names.isQuarantined(volume.volume());
    Optional<ArchiveVolumeMetadata> trashed =
        isPermanent
            ? deleted.findTrashedByOperation(operation.operationId())
            : Optional.of(deleted.moveToTrash(volume.volume(), operation.operationId()));
    return new Completion<>(
        result(trashed.orElse(volume), trashed),
        before -> {
          validator.requireStillNotHeld(
              RemovalValidator.metadataWithoutReplicaHolds(before), gid -> true);
          return before.withoutPoints();
        },
        () -> {
          diffStores.writeNotesAndPruneFiles(operation.volume());
          deleted.purgeOldestIfDiskFull();
        });
  }

  private WorkResult.VolumeDeleted result(
      ArchiveVolumeMetadata volume, Optional<ArchiveVolumeMetadata> trashed) throws IOException {
    long images =
        volume.images().stream().mapToLong(image -> diffStores.exclusiveBytes(volume, image)).sum();
    long diffs = diffStores.diffStore(volume.volume()).storedBytes();
    return new WorkResult.VolumeDeleted(
        points.restorablePoints(volume).points().size(),
        images + diffs,
        Optional.empty(),
        trashed.flatMap(ArchiveVolumeMetadata::deletion).map(SoftDeleteMarker::until));
  }
}
