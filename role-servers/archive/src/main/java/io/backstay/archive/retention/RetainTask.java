package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.BranchResolver;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RansomwareAlert;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.PointRemovalPreview;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.DestroyAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.SharedRetentionLookup;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Removes the points of a volume that its policy does not keep. Points between two kept points are
 * removed by a merge. Points before the oldest kept point are removed by an apply. An interruption
 * is harmless: only unwanted points have been removed, and the next run decides afresh.
 */
public final class RetainTask implements OperationTask<ArchiveVolumeMetadata, Work.Retain> {
  private static final List<String> NO_POLICY = List.of("no retention policy is set");
  private static final List<String> DELETED = List.of("deleted, but can still be undeleted");

  /** The retry delay if other points still need a deleted point's data. */
  private static final Duration LATER = Duration.ofDays(1);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final RemovalValidator validator;
  private final MergeTask mergeTask;
  private final ApplyTask applyTask;
  private final RetentionLocker locks;
  private final RetentionSuspender suspender;

  public RetainTask(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points,
      RemovalValidator validator,
      MergeTask mergeTask,
      ApplyTask applyTask,
      RetentionLocker locks) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.validator = validator;
    this.mergeTask = mergeTask;
    this.applyTask = applyTask;
    this.locks = locks;
    this.suspender = new RetentionSuspender(diffStores, points, context.env()::nanoTime);
  }

  /**
   * Decides whether to keep each point, including deleted points.
   *
   * @param policy empty to remove only points that an operator deleted
   * @param former replaced policies that still apply
   */
  private Function<Point, PointRemovalDecision> decider(
      ArchiveVolumeMetadata before,
      RestorablePoints restorables,
      Optional<RetentionPolicy> policy,
      List<FormerPolicy> former)
      throws IOException {
    ArchiveVolumeMetadata volume = locks.metadataWithRequiredLocks(before);
    Function<Point, PointRemovalDecision> wanted =
        policyDecider(volume, restorables.points(), policy, former)
            .andThen(protectingUnreadableHolds(volume, restorables));
    Optional<RansomwareAlert> rewrite = points.findRansomwareAlert(volume);
    if (rewrite.isPresent()) return wanted.andThen(rewrite.get()::overrideDecisionToRetain);
    Set<Long> hashBackupGids =
        BranchResolver.branchBoundaryGids(volume, diffStores.diffStore(volume.volume()));
    RetainedGids retainedGids =
        new RetainedGids(LazyRemovalDecisions.of(restorables.pointsIncludingDeleted(), wanted));
    Set<Long> junctions = ChainBoundaryPoints.of(volume, restorables, hashBackupGids, retainedGids);
    return wanted
        .andThen(decision ->
            junctions.contains(decision.gid())
                ? decision.orRetain(ChainBoundaryPoints.REASON)
                : decision)
        .andThen(decision -> RetentionLocker.addLockInfoToDecision(volume, decision));
  }

  /**
   * An apply deletes all points before the oldest retained one, including unreadable points. To
   * protect a held point that is unreadable, retains the last readable point before it, or else the
   * oldest point.
   */
  private UnaryOperator<PointRemovalDecision> protectingUnreadableHolds(
      ArchiveVolumeMetadata volume, RestorablePoints restorables) {
    Optional<Point> oldest = restorables.pointsIncludingDeleted().stream().findFirst();
    Set<Long> limits =
        unreadableHeldGids(volume, restorables)
            .flatMap(gid -> restorables.newestUpTo(gid).or(() -> oldest).stream())
            .map(Point::gid)
            .collect(Collectors.toSet());
    return decision ->
        limits.contains(decision.gid())
            ? decision.orRetain("protects a locked or held point that is unreadable")
            : decision;
  }

  private Stream<Long> unreadableHeldGids(
      ArchiveVolumeMetadata volume, RestorablePoints restorables) {
    return validator.holds(volume).stream()
        .map(Hold::gid)
        .filter(gid -> isUnreadable(restorables, gid));
  }

  /** What the policies alone decide, regardless of whether the points can actually be removed. */
  private Function<Point, PointRemovalDecision> policyDecider(
      ArchiveVolumeMetadata volume,
      List<Point> seen,
      Optional<RetentionPolicy> policy,
      List<FormerPolicy> former)
      throws IOException {
    LongPredicate held = validator.heldGids(volume);
    Optional<RetentionEvaluator> retention =
        policy.map(retentionPolicy -> new RetentionEvaluator(retentionPolicy, seen, held));
    List<Function<Point, Optional<String>>> others = new ArrayList<>();
    for (FormerPolicy formerPolicy : former) others.add(formerPolicy.keepReasons(seen, held));
    List<List<Point>> siblingPoints = new ArrayList<>();
    for (ArchiveVolumeMetadata disk : VmDiskRetentionAligner.siblingDisks(volume, store.all())) {
      siblingPoints.add(points.restorablePoints(disk).points());
      if (points.findRansomwareAlert(disk).isPresent())
        others.add(_ -> Optional.of("retention is suspended for " + disk.volume()));
      Optional<RetentionPolicy> retentionPolicy = disk.retention().or(() -> policy);
      List<RetentionPolicy> all = new ArrayList<>(retentionPolicy.stream().toList());
      formerPolicies(disk).forEach(formerPolicy -> formerPolicy.policy().ifPresent(all::add));
      for (RetentionPolicy candidate : all)
        others.add(
            VmDiskRetentionAligner.keepReasons(
                disk.volume(),
                RetentionEvaluator.decide(
                    candidate, siblingPoints.getLast(), validator.heldGids(disk))));
    }
    Stream.concat(Stream.of(policy), former.stream().map(FormerPolicy::policy))
        .flatMap(Optional::stream)
        .forEach(each ->
            others.add(VmDiskRetentionAligner.completeMomentReasons(each, seen, siblingPoints)));
    return point -> {
      // Policies ignore points that an operator deleted. Such points are removed when their grace
      // period expires.
      if (volume.deletedPoints().containsKey(point.gid()))
        return PointRemovalDecision.of(point, held.test(point.gid()) ? DELETED : List.of());
      if (retention.isEmpty()) return PointRemovalDecision.of(point, NO_POLICY);
      PointRemovalDecision decision = retention.get().decide(point);
      for (int i = 0; i < others.size() && !decision.isRetained(); i++)
        decision =
            PointRemovalDecision.of(
                point, others.get(i).apply(point).map(List::of).orElse(List.of()));
      return decision;
    };
  }

  /**
   * Shows the effect of a policy, without changing anything.
   *
   * @throws BackstayException with {@link ErrorCode#WRONG_STATE} if the plan asks what the next run
   *     would do, and retention is suspended because of unreadable diffs
   */
  public Reply.RemovalDecisionList previewRetention(Command.PreviewRetention plan)
      throws BackstayException, IOException, InterruptedException {
    ArchiveVolumeMetadata volume = asPlanned(plan);
    Optional<RetentionPolicy> policy = volume.retention().or(plan::shared);
    if (policy.isEmpty()) return new Reply.RemovalDecisionList(PointRemovalPreview.NONE);
    // When previewing a proposed policy, show only what that policy itself keeps.
    boolean isProposal = plan.policy().isPresent();
    List<FormerPolicy> former = isProposal ? List.of() : formerPolicies(volume);
    RestorablePoints restorables =
        isProposal ? points.restorablePoints(volume) : suspender.listPointsForDryRun(volume);
    return Reply.RemovalDecisionList.from(
        plan.fromGid(),
        LazyRemovalDecisions.of(
            restorables.points(), decider(volume, restorables, policy, former)));
  }

  /** The metadata as it would be with the plan's policies. The result is not stored. */
  private ArchiveVolumeMetadata asPlanned(Command.PreviewRetention plan)
      throws BackstayException, IOException, InterruptedException {
    ArchiveVolumeMetadata volume = store.get(plan.volume());
    if (plan.policy().isPresent())
      return volume.withOwnRetentionPolicy(plan.policy(), context.env().now());
    if (plan.shared().isEmpty()) return volume;
    for (RetentionPolicy policy :
        SharedRetentionLookup.withOverlapping(
            context.servers(), plan.shared().get(), plan.volume(), Optional.empty()))
      volume = volume.withFallbackRetention(policy, context.env().now());
    return volume;
  }

  private List<FormerPolicy> formerPolicies(ArchiveVolumeMetadata volume) {
    return FormerPolicy.inGracePeriod(volume, context.env().now());
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.Retain retain)
      throws BackstayException {
    Optional<RetentionPolicy> policy = policy(before, retain);
    if (policy.isPresent()) return before.withFallbackRetention(policy.get(), context.env().now());
    if (!before.deletedPoints().isEmpty()) return before;
    throw ErrorCode.WRONG_STATE
        .exception("the archive has no retention policy for the volume")
        .attempted("remove old points of " + start.volume())
        .found("all points stay")
        .next("backstay retention set %s --keep-daily 14".formatted(start.volume()));
  }

  /** The volume's own policy has priority over a shared one. */
  private Optional<RetentionPolicy> policy(ArchiveVolumeMetadata volume, Work.Retain retain)
      throws BackstayException {
    if (volume.retention().isPresent() || retain.shared().isEmpty()) return volume.retention();
    return Optional.of(
        context.grantVerifier().verifySharedRetention(retain.shared().get(), volume.volume()));
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, Work.Retain retain)
      throws BackstayException, IOException, InterruptedException {
    new DestroyAuthoriser(context.servers())
        .authoriseExpiry(operation.volume(), operation.operationId(), context.env().now());
    recordOverlappingPolicies(store.get(operation.volume()), retain);
    ArchiveVolumeMetadata volume = store.get(operation.volume());
    RestorablePoints restorables = suspender.listPointsUnlessSuspended(volume);
    RetainedGids decisions =
        new RetainedGids(
            LazyRemovalDecisions.of(
                restorables.pointsIncludingDeleted(),
                decider(volume, restorables, policy(volume, retain), formerPolicies(volume))));
    int retained = decisions.retainedCount();
    int gone = decisions.removedCount();
    operation.setStep("removing %d of %d points".formatted(gone, retained + gone), 0);
    operation.beginAttemptAtOffset(0);
    WorkResult.Retained result =
        new WorkResult.Retained(retained, gone, operation.elapsedSeconds());
    if (gone == 0) return new Completion<>(result, this::withoutRemoved);
    Completion<ArchiveVolumeMetadata> done =
        removePoints(operation, restorables, decisions, result);
    return new Completion<>(
        done.result(), before -> withoutRemoved(done.effect().apply(before)), done.cleanup());
  }

  private void recordOverlappingPolicies(ArchiveVolumeMetadata volume, Work.Retain retain)
      throws BackstayException, IOException, InterruptedException {
    if (volume.retention().isPresent() || retain.shared().isEmpty()) return;
    List<RetentionPolicy> policies =
        SharedRetentionLookup.withOverlapping(
            context.servers(),
            policy(volume, retain).orElseThrow(),
            volume.volume(),
            Optional.empty());
    store.updateOrRefuse(
        volume.volume(),
        metadata -> {
          for (RetentionPolicy policy : policies)
            metadata = metadata.withFallbackRetention(policy, context.env().now());
          return metadata;
        });
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterAbort(
      ArchiveVolumeMetadata before, LedgerEntry entry, Work.Retain retain) {
    return ApplyTask.withoutUnstartedApply(before);
  }

  /** Forgets deleted points whose data is gone. */
  private ArchiveVolumeMetadata withoutRemoved(ArchiveVolumeMetadata before) throws IOException {
    if (before.deletedPoints().isEmpty()) return before;
    Map<Long, SoftDeleteMarker> left = new TreeMap<>();
    RestorablePoints restorables = points.restorablePoints(before);
    before
        .deletedPoints()
        .forEach((gid, deletion) -> {
          if (restorables.imageSerialOfPoint(gid).isEmpty()) return;
          boolean isOver = context.holdClock().isExpired(deletion.until());
          left.put(
              gid, isOver ? deletion.withExpiry(context.holdClock().now().plus(LATER)) : deletion);
        });
    return before.withDeletedPoints(left);
  }

  private Completion<ArchiveVolumeMetadata> removePoints(
      RunningOperation operation,
      RestorablePoints decided,
      RetainedGids decisions,
      WorkResult.Retained result)
      throws BackstayException, IOException, InterruptedException {
    String volume = operation.volume();
    DiffStore diffs = diffStores.diffStore(volume);
    // Unlabelled snapshots are marked as kept, but the policy may still remove them.
    diffs.allowMerging(
        gid -> decisions.isRemoved(gid) && decided.imageSerialOfPoint(gid).isPresent());
    long newest = decisions.newest();
    long oldest = decisions.oldestRetained();
    if (oldest < newest)
      try {
        mergeTask.mergeChains(operation, oldest, newest, decisions::isRetained);
      } catch (BackstayException e) {
        if (e.error().code() != MergeTask.NO_SPACE) throw e;
        return reclaimSpace(operation, decisions, e);
      }
    // Only plain volumes have dead ends to delete: in a log, each point leads to the next.
    if (!store.get(volume).isLogged())
      for (Point point : points.restorablePoints(volume).pointsIncludingDeleted().reversed())
        if (decisions.isRemoved(point.gid())) deleteChainTail(volume, point.gid());
    if (decisions.leadingRemovedCount() == 0)
      return new Completion<>(
          result,
          before -> withoutUnneeded(before, decided, decisions),
          () -> diffStores.writeNotesAndPruneFiles(volume));
    Completion<ArchiveVolumeMetadata> applied = apply(operation, oldest);
    return new Completion<>(
        result,
        before -> withoutUnneeded(applied.effect().apply(before), decided, decisions),
        applied.cleanup());
  }

  private Completion<ArchiveVolumeMetadata> apply(RunningOperation operation, long oldest)
      throws BackstayException, IOException, InterruptedException {
    store.updateOrRefuse(operation.volume(), before -> applyTask.begin(before, oldest));
    return applyTask.attempt(operation, new Work.Apply(oldest, Optional.empty()));
  }

  /** If the disk is full, removes the oldest points first. Merging is left to the next run. */
  private Completion<ArchiveVolumeMetadata> reclaimSpace(
      RunningOperation operation, RetainedGids decisions, BackstayException full)
      throws BackstayException, IOException, InterruptedException {
    long oldest = decisions.oldestRetained();
    int before = decisions.leadingRemovedCount();
    if (before == 0) throw full;
    Completion<ArchiveVolumeMetadata> applied = apply(operation, oldest);
    return new Completion<>(
        new WorkResult.Retained(
            decisions.retainedCount() + decisions.removedCount() - before,
            before,
            operation.elapsedSeconds()),
        applied.effect(),
        applied.cleanup());
  }

  /**
   * After a full backup of a plain volume, the old chain is a dead end. Its last point has no
   * successor to merge with, so its diff is deleted.
   */
  private void deleteChainTail(String volume, long gid) throws BackstayException, IOException {
    DiffStore diffs = diffStores.diffStore(volume);
    store.updateOrRefuse(
        volume,
        before -> {
          boolean continues =
              diffs.all().touchingGidRange(gid, gid).stream()
                  .anyMatch(storedDiff -> storedDiff.fromGid() == gid);
          if (continues || validator.heldGids(before).test(gid)) return before;
          diffs.deleteDiffs(
              diffs.all().endingBetween(gid - 1, gid), "nothing (removed by the retention policy)");
          return before;
        });
  }

  /**
   * Drops the images that no retained or held point needs.
   *
   * @param decided the points at the time of the decisions
   */
  private ArchiveVolumeMetadata withoutUnneeded(
      ArchiveVolumeMetadata before, RestorablePoints decided, RetainedGids decisions)
      throws IOException {
    LongPredicate held = validator.heldGids(before);
    LongPredicate stays = gid -> !decisions.isRemoved(gid) || held.test(gid);
    RestorablePoints now = points.restorablePoints(before);
    Set<Long> needed = new HashSet<>(now.imageSerials(stays));
    // A diff may have become unreadable since the decisions were made.
    needed.addAll(decided.imageSerials(gid -> stays.test(gid) && isUnreadable(now, gid)));
    long lastUnreadableHold = unreadableHeldGids(before, now).reduce(-1L, Math::max);
    return before.withImages(
        before.images().stream()
            .filter(image -> {
              boolean arrivedLater = image.point().gid() > decisions.newest();
              boolean mayServeUnreadableHold = image.point().gid() <= lastUnreadableHold;
              return needed.contains(image.serial()) || arrivedLater || mayServeUnreadableHold;
            })
            .toList());
  }

  private static boolean isUnreadable(RestorablePoints restorables, long gid) {
    return restorables.imageSerialOfPoint(gid).isEmpty();
  }
}
