package io.backstay.archive;

import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.retention.MergeTask;
import io.backstay.archive.retention.RetentionLocker;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/**
 * Copies the newest point of this archive to another archive. The point is held as soon as the
 * ledger entry is written. The hold remains for several days after the operation, so that the next
 * replication finds a common point.
 */
final class ReplicateTask implements OperationTask<ArchiveVolumeMetadata, Work.Replicate> {
  /** The shared point is released if the other archive stays unreachable this long. */
  private static final Duration COMMON_POINT_HOLD = Duration.ofDays(7);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final Semaphore batches = new Semaphore(BundlePlan.TRANSFERS_MAX);
  private final PointResolver points;
  private final MergeTask mergeWork;
  private final RetentionLocker locks;

  ReplicateTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points,
      MergeTask mergeTask,
      RetentionLocker locks) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.mergeWork = mergeTask;
    this.locks = locks;
  }

  ServerContext context() {
    return context;
  }

  VolumeMetadataStore<ArchiveVolumeMetadata> store() {
    return store;
  }

  Semaphore batches() {
    return batches;
  }

  DiffStoreRegistry diffStores() {
    return diffStores;
  }

  PointResolver points() {
    return points;
  }

  MergeTask mergeWork() {
    return mergeWork;
  }

  RetentionLocker locks() {
    return locks;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.Replicate replicate)
      throws BackstayException, IOException {
    VolumeRecord record = before.record().orElseThrow();
    String me = context.config().name();
    if (replicate.archive().equals(me) || !record.allArchives().contains(replicate.archive()))
      throw ErrorCode.WRONG_STATE
          .exception("the destination archive does not store the volume")
          .attempted("replicate %s to %s".formatted(start.volume(), replicate.archive()))
          .found("the volume's archives: " + String.join(", ", record.allArchives()))
          .next("run the command again to add the archive");
    return withHold(before, start.operation());
  }

  /** Places a hold on the newest point, which is the point to copy. */
  private ArchiveVolumeMetadata withHold(ArchiveVolumeMetadata before, String operation)
      throws BackstayException, IOException {
    Point newest =
        points
            .restorablePoints(before)
            .newest()
            .orElseThrow(() ->
                ErrorCode.POINT_NOT_FOUND
                    .exception("there is nothing to replicate")
                    .attempted(
                        "replicate %s from %s".formatted(before.volume(), context.config().name()))
                    .next("backstay backup full " + before.volume()));
    return before.withHold(
        new Hold(
            operation,
            newest.gid(),
            context.holdClock().now().plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING)));
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, Work.Replicate replicate)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolumeMetadata now = store.get(volume);
    // The hold may have expired during a long outage of this archive.
    if (heldGid(now, operation).isEmpty())
      now = store.updateOrRefuse(volume, before -> withHold(before, operation.operationId()));
    long gid = heldGid(now, operation).orElseThrow();
    WorkResult.Replicated result =
        new ReplicationAttempt(this, operation, replicate, DamageAssessor.hasKnownDamage(now))
            .replicateUpTo(gid);
    return new Completion<>(
        result,
        before ->
            ended(
                withCommonPointHold(before, replicate.archive(), result.gid()),
                operation.operationId(),
                replicate));
  }

  /**
   * An archive that receives the log needs no further replication, so the hold kept for it is
   * released. Otherwise, later points could not be merged or applied for days.
   */
  private static ArchiveVolumeMetadata ended(
      ArchiveVolumeMetadata before, String operation, Work.Replicate replicate) {
    ArchiveVolumeMetadata after = before.withoutHold(operation);
    VolumeRecord record = before.record().orElseThrow();
    boolean getsLog = record.log().isPresent() && record.archives().contains(replicate.archive());
    return getsLog ? after.withoutHold(Hold.replicaHoldId(replicate.archive())) : after;
  }

  private static Optional<Long> heldGid(ArchiveVolumeMetadata volume, RunningOperation operation) {
    return volume.holds().stream()
        .filter(hold -> hold.operation().equals(operation.operationId()))
        .map(Hold::gid)
        .findFirst();
  }

  /**
   * Places a hold on the point from which the next replication will start. The other archive has
   * this point or is about to receive it. That archive needs no hold, because an archive always
   * keeps its newest point.
   */
  void holdCommonPoint(String volume, String archive, long gid) throws IOException {
    store.update(volume, before -> withCommonPointHold(before, archive, gid));
  }

  private ArchiveVolumeMetadata withCommonPointHold(
      ArchiveVolumeMetadata before, String archive, long gid) {
    Hold hold =
        new Hold(
            Hold.replicaHoldId(archive), gid, context.holdClock().now().plus(COMMON_POINT_HOLD));
    return before.withoutHold(hold.operation()).withHold(hold);
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterAbort(
      ArchiveVolumeMetadata before, LedgerEntry entry, Work.Replicate replicate) {
    return ended(before, entry.operation(), replicate);
  }
}
