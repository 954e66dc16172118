package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.Branches;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.Rewrite;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RemovalSummary;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.DestroyCheck;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongPredicate;

/**
 * Removes the points of a volume that its policy does not keep (rules T2 to T4). Points between two
 * kept points are removed by a merge. Points before the oldest kept point are removed by an apply.
 * An interruption is harmless: only unwanted points have been removed, and the next run decides
 * afresh.
 */
public record RetainWork(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points,
    RemovalCheck admission,
    MergeWork merges,
    ApplyWork applies,
    Locks locks)
    implements Task<ArchiveVolume, Work.Retain> {
  private static final List<String> NO_POLICY = List.of("no retention policy is set");
  private static final List<String> DELETED = List.of("deleted, but can still be undeleted");

  /** The retry delay if other points still need a deleted point's data. */
  private static final Duration LATER = Duration.ofDays(1);

  /**
   * Decides whether to keep each point, including deleted points.
   *
   * @param policy empty to remove only points that an operator deleted
   * @param former replaced policies that still apply
   */
  private Function<Point, RemovalDecision> judge(
      ArchiveVolume before,
      RestorablePoints restorables,
      Optional<RetentionPolicy> policy,
      List<FormerPolicy> former)
      throws IOException {
    ArchiveVolume volume = locks.noted(before);
    Function<Point, RemovalDecision> wanted = wanted(volume, restorables.points(), policy, former);
    Optional<Rewrite> rewrite = points.rewrite(volume);
    if (rewrite.isPresent()) return wanted.andThen(rewrite.get()::keeping);
    Set<Long> hashBackupGids = Branches.hashBackupGids(volume, histories.of(volume.volume()));
    Verdicts verdicts = new Verdicts(Fates.of(restorables.withDeleted(), wanted));
    Set<Long> junctions = RequiredPoints.of(volume, restorables, hashBackupGids, verdicts);
    return wanted
        .andThen(fate -> fate.stays() || !junctions.contains(fate.gid()) ? fate : junction(fate))
        .andThen(fate -> Locks.explained(volume, fate));
  }

  /** What the policies alone decide, regardless of whether the points can actually be removed. */
  private Function<Point, RemovalDecision> wanted(
      ArchiveVolume volume,
      List<Point> seen,
      Optional<RetentionPolicy> policy,
      List<FormerPolicy> former)
      throws IOException {
    LongPredicate held = admission.held(volume);
    Optional<Retention> retention =
        policy.map(retentionPolicy -> new Retention(retentionPolicy, seen, held));
    List<Function<Point, Optional<String>>> others = new ArrayList<>();
    for (FormerPolicy one : former) others.add(one.keeping(seen, held));
    for (ArchiveVolume disk : MachineMoments.others(volume, store.all())) {
      Optional<RetentionPolicy> retentionPolicy = disk.retention().or(() -> policy);
      List<RetentionPolicy> all = new ArrayList<>(retentionPolicy.stream().toList());
      former(disk).forEach(one -> one.policy().ifPresent(all::add));
      for (RetentionPolicy one : all)
        others.add(
            MachineMoments.keeping(
                disk.volume(),
                Retention.decide(one, points.of(disk).points(), admission.held(disk))));
    }
    return point -> {
      // Policies ignore points that an operator deleted. Such points are removed when their grace
      // period
      // expires.
      if (volume.deletedPoints().containsKey(point.gid()))
        return RemovalDecision.of(point, held.test(point.gid()) ? DELETED : List.of());
      if (retention.isEmpty()) return RemovalDecision.of(point, NO_POLICY);
      RemovalDecision fate = retention.get().decide(point);
      for (int i = 0; i < others.size() && !fate.stays(); i++)
        fate =
            RemovalDecision.of(point, others.get(i).apply(point).map(List::of).orElse(List.of()));
      return fate;
    };
  }

  private static RemovalDecision junction(RemovalDecision fate) {
    return new RemovalDecision(
        fate.gid(), fate.time(), fate.label(), List.of(RequiredPoints.REASON));
  }

  /** Shows the effect of a policy, without changing anything. */
  public Reply.Fates plan(Command.PlanRetention plan) throws IOException {
    ArchiveVolume volume = asPlanned(plan);
    Optional<RetentionPolicy> policy = volume.retention().or(plan::shared);
    if (policy.isEmpty()) return new Reply.Fates(RemovalSummary.NONE);
    // When previewing a proposed policy, show only what that policy itself keeps.
    List<FormerPolicy> former = plan.policy().isPresent() ? List.of() : former(volume);
    RestorablePoints restorables = points.of(volume);
    return Reply.Fates.from(
        plan.fromGid(), Fates.of(restorables.points(), judge(volume, restorables, policy, former)));
  }

  /** The metadata as it would be with the plan's policies. The result is not stored. */
  private ArchiveVolume asPlanned(Command.PlanRetention plan) {
    ArchiveVolume volume = store.get(plan.volume());
    if (plan.policy().isPresent()) return volume.keeping(plan.policy(), parts.time().now());
    return plan.shared().map(value -> volume.sharing(value, parts.time().now())).orElse(volume);
  }

  private List<FormerPolicy> former(ArchiveVolume volume) {
    return FormerPolicy.of(volume, parts.time().now());
  }

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.Retain retain)
      throws RefusedException {
    Optional<RetentionPolicy> policy = policy(before, retain);
    if (policy.isPresent()) return before.sharing(policy.get(), parts.time().now());
    if (!before.deletedPoints().isEmpty()) return before;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the archive has no retention policy for the volume")
            .attempted("remove old points of " + start.volume())
            .found("all points stay")
            .next("backstay retention set %s --keep-daily 14".formatted(start.volume())));
  }

  /** The volume's own policy has priority over a shared one. */
  private Optional<RetentionPolicy> policy(ArchiveVolume volume, Work.Retain retain)
      throws RefusedException {
    if (volume.retention().isPresent() || retain.shared().isEmpty()) return volume.retention();
    return Optional.of(parts.grants().checkShared(retain.shared().get(), volume.volume()));
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.Retain retain)
      throws RefusedException, IOException, InterruptedException {
    new DestroyCheck(parts.servers())
        .requireExpiry(operation.volume(), operation.operation(), parts.time().now());
    ArchiveVolume volume = store.get(operation.volume());
    RestorablePoints restorables = points.of(volume);
    Verdicts fates =
        new Verdicts(
            Fates.of(
                restorables.withDeleted(),
                judge(volume, restorables, policy(volume, retain), former(volume))));
    int staying = fates.staying();
    int gone = fates.going();
    operation.step("removing %d of %d points".formatted(gone, staying + gone), 0);
    operation.beginAt(0);
    WorkResult.Retained result = new WorkResult.Retained(staying, gone, operation.seconds());
    if (gone == 0) return new Conclusion<>(result, this::withoutRemoved);
    Conclusion<ArchiveVolume> done = fold(operation, restorables, fates, result);
    return new Conclusion<>(
        done.result(), before -> withoutRemoved(done.effect().on(before)), done.cleanup());
  }

  /** Forgets deleted points whose data is gone. */
  private ArchiveVolume withoutRemoved(ArchiveVolume before) throws IOException {
    if (before.deletedPoints().isEmpty()) return before;
    Map<Long, Deletion> left = new TreeMap<>();
    RestorablePoints restorables = points.of(before);
    before
        .deletedPoints()
        .forEach((gid, deletion) -> {
          if (restorables.image(gid).isEmpty()) return;
          boolean isOver = parts.holdClock().isOver(deletion.until());
          left.put(gid, isOver ? deletion.until(parts.holdClock().now().plus(LATER)) : deletion);
        });
    return before.withDeletedPoints(left);
  }

  private Conclusion<ArchiveVolume> fold(
      RunningOperation operation,
      RestorablePoints decided,
      Verdicts fates,
      WorkResult.Retained result)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    DiffStore diffs = histories.of(volume);
    // Unlabelled snapshots are marked as kept, but the policy may still remove them.
    diffs.allowMerging(gid -> fates.goes(gid) && decided.image(gid).isPresent());
    long newest = fates.newest();
    long oldest = fates.oldestStaying();
    if (oldest < newest)
      try {
        merges.fold(operation, oldest, newest, fates::stays);
      } catch (RefusedException e) {
        if (e.refusal().code() != MergeWork.NO_ROOM) throw e;
        return makeRoom(operation, fates, e);
      }
    // Only plain volumes have dead ends to delete: in a log, each point leads to the next.
    if (!store.get(volume).isLogged())
      for (Point point : points.of(volume).withDeleted().reversed())
        if (fates.goes(point.gid())) forgetEnd(volume, point.gid());
    if (fates.goingFirst() == 0)
      return new Conclusion<>(
          result, before -> withoutUnneeded(before, fates), () -> histories.tidy(volume));
    Conclusion<ArchiveVolume> applied = apply(operation, oldest);
    return new Conclusion<>(
        result, before -> withoutUnneeded(applied.effect().on(before), fates), applied.cleanup());
  }

  private Conclusion<ArchiveVolume> apply(RunningOperation operation, long oldest)
      throws RefusedException, IOException, InterruptedException {
    store.change(operation.volume(), before -> applies.begin(before, oldest));
    return applies.attempt(operation, new Work.Apply(oldest, Optional.empty()));
  }

  /** If the disk is full, removes the oldest points first. Merging is left to the next run. */
  private Conclusion<ArchiveVolume> makeRoom(
      RunningOperation operation, Verdicts fates, RefusedException full)
      throws RefusedException, IOException, InterruptedException {
    long oldest = fates.oldestStaying();
    int before = fates.goingFirst();
    if (before == 0) throw full;
    Conclusion<ArchiveVolume> applied = apply(operation, oldest);
    return new Conclusion<>(
        new WorkResult.Retained(
            fates.staying() + fates.going() - before, before, operation.seconds()),
        applied.effect(),
        applied.cleanup());
  }

  /**
   * After a full backup of a plain volume, the old chain is a dead end. Its last point has no
   * successor to merge with, so its diff is deleted.
   */
  private void forgetEnd(String volume, long gid) throws RefusedException, IOException {
    DiffStore diffs = histories.of(volume);
    store.change(
        volume,
        before -> {
          boolean leadsOn =
              diffs.all().touching(gid, gid).stream().anyMatch(kept -> kept.fromGid() == gid);
          if (leadsOn || admission.held(before).test(gid)) return before;
          diffs.forget(
              diffs.all().ending(gid - 1, gid), "nothing (removed by the retention policy)");
          return before;
        });
  }

  private ArchiveVolume withoutUnneeded(ArchiveVolume before, Verdicts fates) throws IOException {
    LongPredicate held = admission.held(before);
    Set<Long> needed = points.of(before).images(gid -> !fates.goes(gid) || held.test(gid));
    long newest = fates.newest();
    return before.with(
        before.images().stream()
            .filter(image -> needed.contains(image.serial()) || image.point().gid() > newest)
            .toList());
  }
}
