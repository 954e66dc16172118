package io.backstay.archive;

import io.backstay.archive.bucket.BucketRegistry;
import io.backstay.archive.bucket.BucketTaskRunner;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.ingest.ImageIngestService;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.StaleVolumeDetector;
import io.backstay.archive.repair.HealTask;
import io.backstay.archive.repair.PointVerifier;
import io.backstay.archive.repair.RestoreDrillRunner;
import io.backstay.archive.repair.VerifySourceTask;
import io.backstay.archive.retention.ApplyTask;
import io.backstay.archive.retention.DeletePointTask;
import io.backstay.archive.retention.MergeTask;
import io.backstay.archive.retention.RemovalValidator;
import io.backstay.archive.retention.RetainTask;
import io.backstay.archive.retention.RetentionLocker;
import io.backstay.archive.retention.SetRetentionTask;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketWork;
import io.backstay.model.ErrorCode;
import io.backstay.model.HealRequest;
import io.backstay.model.Hold;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.ScrubRequest;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler;
import io.backstay.operation.OperationTask.BoundTask;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.target.RestoreTargetService;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** The operations of an archive. {@link #taskFor} lists them. */
public final class ArchiveOperations implements OperationHandler<ArchiveVolumeMetadata> {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageIngestService ingestService;
  private final ArchiveAddVolumeTask addWork;
  private final ArchiveUpdateVolumeTask<Work.Resize> resizeWork;
  private final ArchiveUpdateVolumeTask<Work.SetVolume> setVolumeWork;
  private final ArchiveDeleteVolumeTask volumeTask;
  private final HeldPointTask<Work.Restore> restoreWork;
  private final HeldPointTask<Work.Verify> verifyWork;
  private final HeldPointTask<RestoreDrillRequest> drillWork;
  private final VerifySourceTask sourceTask;
  private final HealTask healTask;
  private final Scrubber scrubber;
  private final ApplyTask applyTask;
  private final MergeTask mergeTask;
  private final DeletePointTask pointTask;
  private final ReplicateTask replicateTask;
  private final SetRetentionTask retentionTask;
  private final RetainTask retainWork;
  private final BucketTaskRunner bucketWork;
  private final RetentionLocker locks;
  private final StaleVolumeDetector staleVolumes;

  public ArchiveOperations(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      ImageIngestService ingestService,
      RestoreTargetService targets,
      DiffStoreRegistry diffStores,
      PointResolver points,
      StaleVolumeDetector staleVolumes,
      VolumeTrash deleted,
      Scrubber scrubber,
      BucketRegistry buckets) {
    this.scrubber = scrubber;
    this.staleVolumes = staleVolumes;
    this.context = context;
    this.store = store;
    this.ingestService = ingestService;
    RemovalValidator validator = new RemovalValidator(context);
    this.addWork = new ArchiveAddVolumeTask(context, store, deleted, buckets);
    this.resizeWork =
        new ArchiveUpdateVolumeTask<>(
            context, record -> new WorkResult.VolumeResized(record.sizeBytes()));
    this.setVolumeWork =
        new ArchiveUpdateVolumeTask<>(
            context, record -> new WorkResult.VolumeSet(record.version()));
    this.volumeTask =
        new ArchiveDeleteVolumeTask(context, store, diffStores, points, validator, deleted);
    this.restoreWork =
        new HeldPointTask<>(
            context,
            points,
            Work.Restore::gid,
            (operation, image, work) ->
                new RestoreAttempt(context, targets, work).restore(operation, image));
    this.verifyWork =
        new HeldPointTask<>(
            context,
            points,
            Work.Verify::gid,
            (operation, image, work) -> new PointVerifier(context, work).verify(operation, image));
    this.drillWork =
        new HeldPointTask<>(
            context,
            points,
            RestoreDrillRequest::gid,
            (operation, image, work) ->
                new RestoreDrillRunner(
                        context,
                        store.ensureVolumeDirectory(operation.volume()),
                        points
                            .restorablePoints(operation.volume())
                            .newestUpTo(work.gid())
                            .orElseThrow())
                    .run(operation, image));
    this.sourceTask = new VerifySourceTask(context, store, diffStores, points);
    this.healTask = new HealTask(context, store, diffStores, points, scrubber);
    ArchiveContext archive = new ArchiveContext(context, store, diffStores, points);
    this.bucketWork = new BucketTaskRunner(archive, buckets, ingestService);
    this.applyTask = new ApplyTask(archive, validator);
    this.mergeTask = new MergeTask(archive, validator);
    this.retentionTask = new SetRetentionTask(context.env(), validator);
    this.locks = new RetentionLocker(context, points);
    this.replicateTask = new ReplicateTask(context, store, diffStores, points, mergeTask, locks);
    this.retainWork =
        new RetainTask(context, store, diffStores, points, validator, mergeTask, applyTask, locks);
    this.pointTask = new DeletePointTask(context, diffStores, points, validator);
  }

  @Override
  public BoundTask<ArchiveVolumeMetadata, ?> taskFor(Work work) throws BackstayException {
    if (!(work instanceof Work.ArchiveWork here))
      throw OperationHandler.unsupportedError("an archive", work);
    return switch (here) {
      case Work.AddVolume add -> new BoundTask<>(addWork, add);
      case Work.Resize resize -> new BoundTask<>(resizeWork, resize);
      case Work.SetVolume set -> new BoundTask<>(setVolumeWork, set);
      case Work.DeleteVolume deletion -> new BoundTask<>(volumeTask, deletion);
      case Work.Restore restore -> new BoundTask<>(restoreWork, restore);
      case Work.Verify verify -> new BoundTask<>(verifyWork, verify);
      case RestoreDrillRequest drill -> new BoundTask<>(drillWork, drill);
      case HealRequest heal -> new BoundTask<>(healTask, heal);
      case ScrubRequest scrub -> new BoundTask<>(scrubber, scrub);
      case VerifySourceRequest verify -> new BoundTask<>(sourceTask, verify);
      case Work.DeletePoint delete -> new BoundTask<>(pointTask, delete);
      case Work.Apply apply -> new BoundTask<>(applyTask, apply);
      case Work.Merge merge -> new BoundTask<>(mergeTask, merge);
      case Work.SetRetention set -> new BoundTask<>(retentionTask, set);
      case Work.Retain retain -> new BoundTask<>(retainWork, retain);
      case Work.Replicate replicate -> new BoundTask<>(replicateTask, replicate);
      case BucketWork inBucket -> new BoundTask<>(bucketWork, inBucket);
    };
  }

  /** Shows the effect of a retention policy, without changing anything. */
  public Reply.RemovalDecisionList previewRetention(Command.PreviewRetention plan)
      throws BackstayException, IOException, InterruptedException {
    return retainWork.previewRetention(plan);
  }

  /** Shows the effect of a merge or an apply, without changing anything. */
  Reply.RemovalDecisionList planRemoval(Command.PreviewPointRemoval plan)
      throws BackstayException, IOException {
    ArchiveVolumeMetadata volume = locks.metadataWithRequiredLocks(store.get(plan.volume()));
    Iterable<PointRemovalDecision> decisions =
        switch (plan.work()) {
          case Work.Merge merge -> mergeTask.previewPointRemovals(volume, merge);
          case Work.Apply apply ->
              applyTask.previewPointRemovals(
                  volume, new Command.StartOperation("plan", plan.volume(), 0, apply), apply);
          default -> throw OperationHandler.unsupportedError("a plan", plan.work());
        };
    return Reply.RemovalDecisionList.from(plan.fromGid(), decisions);
  }

  @Override
  public void stopBlockingTransfers(Command.StartOperation start)
      throws BackstayException, IOException, InterruptedException {
    staleVolumes.quarantine(start.work());
    if (start.work() instanceof Work.DeleteVolume)
      ingestService.stopTransferAndWait(start.volume());
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Collection<OperationKind> running)
      throws BackstayException, IOException {
    BoundTask<ArchiveVolumeMetadata, ?> boundTask = taskFor(start.work());
    if (start.work() instanceof Work.AddVolume add
        && ArchiveAddVolumeTask.hasSameRecord(before, add)) return before;
    if (before.isDeleted()) requireAllowedWhenDeleted(start);
    ArchiveVolumeMetadata.TABLE.requireAllowedTransition(
        start.volume(), before.state(), start.work().kind(), runningKinds(start, running));
    boolean mayDestroy =
        switch (start.work().kind()) {
          case RETAIN, SET_RETENTION -> true;
          default -> start.work().kind().isDestructive();
        };
    return boundTask.admit(mayDestroy ? locks.metadataWithRequiredLocks(before) : before, start);
  }

  /** A deleted volume can only be read, undeleted or purged. */
  private static void requireAllowedWhenDeleted(Command.StartOperation start)
      throws BackstayException {
    switch (start.work().kind()) {
      case RESTORE, VERIFY, DELETE_VOLUME -> {}
      default ->
          throw ErrorCode.WRONG_STATE
              .exception("the volume was deleted")
              .attempted("%s of %s".formatted(start.work().kind().externalName(), start.volume()))
              .next(
                  "undelete the volume first: backstay volume undelete "
                      + Names.nameBeforeQuarantine(start.volume()));
    }
  }

  private Collection<OperationKind> runningKinds(
      Command.StartOperation start, Collection<OperationKind> inLedger) {
    List<OperationKind> all = new ArrayList<>(inLedger);
    if (ingestService.hasActiveTransfer(start.volume())) all.add(OperationKind.FULL_BACKUP);
    return all;
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterParking(
      ArchiveVolumeMetadata before, LedgerEntry entry) {
    Instant until = context.holdClock().now().plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING);
    return before.holds().stream()
        .filter(hold -> hold.operation().equals(entry.operation()))
        .findFirst()
        .map(hold -> before.withHold(new Hold(hold.operation(), hold.gid(), until)))
        .orElse(before);
  }
}
