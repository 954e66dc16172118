package io.backstay.retention;

import io.backstay.history.DiffStore;
import io.backstay.images.ArchiveVolume;
import io.backstay.images.Deletion;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RemovalSummary;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.points.Branches;
import io.backstay.points.PointImages;
import io.backstay.points.RestorablePoints;
import io.backstay.points.Rewrite;
import io.backstay.points.VolumeHistories;
import io.backstay.server.DestroyCheck;
import io.backstay.server.RoleParts;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/**
 * Removes the points of a volume that its policy does not keep (rules T2 to T4). Points between two
 * that stay are removed by a merge. Points before the oldest that stays are removed by an apply. An
 * interrupted run has only removed unwanted points, and the next one decides again.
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
  private static final List<String> NO_POLICY = List.of("there is no policy");
  private static final List<String> DELETED = List.of("deleted, but can be brought back");

  /** The next try, if other points still need the data of a deleted one. */
  private static final Duration LATER = Duration.ofDays(1);

  /**
   * The decision for each point, oldest first.
   *
   * @param policy empty to remove only points that an operator deleted
   * @param former policies that count, too
   */
  private List<RemovalDecision> fates(
      ArchiveVolume before, Optional<RetentionPolicy> policy, List<FormerPolicy> former)
      throws IOException {
    ArchiveVolume volume = locks.noted(before);
    RestorablePoints restorables = points.of(volume);
    List<Point> seen = restorables.points();
    LongPredicate held = admission.held(volume);
    List<RemovalDecision> wanted =
        policy
            .map(its -> Retention.decide(its, seen, held))
            .orElseGet(
                () -> seen.stream().map(point -> RemovalDecision.of(point, NO_POLICY)).toList());
    for (FormerPolicy one : former) wanted = one.keeping(wanted, seen, held);
    for (ArchiveVolume disk : MachineMoments.others(volume, store.all())) {
      Optional<RetentionPolicy> its = disk.retention().or(() -> policy);
      if (its.isPresent())
        wanted =
            MachineMoments.keeping(
                wanted,
                disk.volume(),
                Retention.decide(its.get(), points.of(disk).points(), admission.held(disk)));
    }
    wanted = withDeleted(wanted, restorables, held);
    Optional<Rewrite> rewrite = points.rewrite(volume);
    if (rewrite.isPresent()) return wanted.stream().map(rewrite.get()::keeping).toList();
    Set<Long> bridged = Branches.bridged(volume, histories.of(volume.volume()));
    Set<Long> junctions = RequiredPoints.of(volume, restorables, bridged, wanted);
    return wanted.stream()
        .map(fate -> fate.stays() || !junctions.contains(fate.gid()) ? fate : junction(fate))
        .map(fate -> Locks.explained(volume, fate))
        .toList();
  }

  /**
   * Points that an operator deleted do not count for the policy, and go when their time is over.
   */
  private static List<RemovalDecision> withDeleted(
      List<RemovalDecision> seen, RestorablePoints restorables, LongPredicate held) {
    Map<Long, RemovalDecision> byGid =
        seen.stream().collect(Collectors.toMap(RemovalDecision::gid, fate -> fate));
    return restorables.withDeleted().stream()
        .map(point ->
            Optional.ofNullable(byGid.get(point.gid()))
                .orElseGet(
                    () -> RemovalDecision.of(point, held.test(point.gid()) ? DELETED : List.of())))
        .toList();
  }

  private static RemovalDecision junction(RemovalDecision fate) {
    return new RemovalDecision(
        fate.gid(), fate.time(), fate.label(), List.of(RequiredPoints.REASON));
  }

  private static List<Long> staying(List<RemovalDecision> fates) {
    return fates.stream().filter(RemovalDecision::stays).map(RemovalDecision::gid).toList();
  }

  /** Shows the effect of a policy, without any change. */
  public Reply.Fates plan(Command.PlanRetention plan) throws IOException {
    ArchiveVolume volume = asPlanned(plan);
    Optional<RetentionPolicy> policy = volume.retention().or(plan::shared);
    if (policy.isEmpty()) return new Reply.Fates(RemovalSummary.NONE);
    // For a policy that somebody only thinks about, what it keeps itself.
    List<FormerPolicy> former = plan.policy().isPresent() ? List.of() : former(volume);
    return Reply.Fates.from(
        plan.fromGid(),
        fates(volume, policy, former).stream()
            .filter(fate -> !volume.deletedPoints().containsKey(fate.gid()))
            .toList());
  }

  /** The metadata as it would be with the policies of the plan. It is not stored. */
  private ArchiveVolume asPlanned(Command.PlanRetention plan) {
    ArchiveVolume volume = store.get(plan.volume());
    if (plan.policy().isPresent()) return volume.keeping(plan.policy(), parts.time().now());
    return plan.shared().map(its -> volume.sharing(its, parts.time().now())).orElse(volume);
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
        Refusal.of(RefusalCode.WRONG_STATE, "the archive has no policy for the volume")
            .attempted("remove old points of " + start.volume())
            .found("all points stay")
            .next("backstay retain set %s --keep-daily 14".formatted(start.volume())));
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
    List<RemovalDecision> fates = fates(volume, policy(volume, retain), former(volume));
    int staying = staying(fates).size();
    int gone = fates.size() - staying;
    operation.step("removing %d of %d points".formatted(gone, fates.size()), 0);
    operation.beginAt(0);
    WorkResult.Retained result = new WorkResult.Retained(staying, gone, operation.seconds());
    if (gone == 0) return new Conclusion<>(result, this::withoutRemoved);
    Conclusion<ArchiveVolume> done = fold(operation, fates, result);
    return new Conclusion<>(
        done.result(), before -> withoutRemoved(done.effect().on(before)), done.cleanup());
  }

  /** Forgets deleted points whose data are gone. */
  private ArchiveVolume withoutRemoved(ArchiveVolume before) throws IOException {
    if (before.deletedPoints().isEmpty()) return before;
    Map<Long, Deletion> left = new TreeMap<>();
    for (Point point : points.of(before).withDeleted()) {
      Deletion deletion = before.deletedPoints().get(point.gid());
      if (deletion == null) continue;
      boolean isOver = parts.holdClock().isOver(deletion.until());
      left.put(
          point.gid(), isOver ? deletion.until(parts.holdClock().now().plus(LATER)) : deletion);
    }
    return before.withDeletedPoints(left);
  }

  private Conclusion<ArchiveVolume> fold(
      RunningOperation operation, List<RemovalDecision> fates, WorkResult.Retained result)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    DiffStore diffs = histories.of(volume);
    // The policy may remove snapshots without a label, although they are marked as kept.
    Set<Long> staying = Set.copyOf(staying(fates));
    Set<Long> going =
        fates.stream()
            .map(RemovalDecision::gid)
            .filter(gid -> !staying.contains(gid))
            .collect(Collectors.toSet());
    diffs.keep(going, false);
    long newest = fates.getLast().gid();
    long oldest = staying(fates).getFirst();
    if (oldest < newest)
      try {
        merges.fold(operation, oldest, newest, staying::contains);
      } catch (RefusedException e) {
        if (e.refusal().code() != MergeWork.NO_ROOM) throw e;
        return makeRoom(operation, fates, e);
      }
    // This is not needed for a log, in which each point is followed by the next one.
    if (!store.get(volume).isLogged())
      for (RemovalDecision fate : fates.reversed())
        if (!fate.stays()) forgetEnd(volume, fate.gid());
    if (fates.getFirst().gid() == oldest)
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

  /** If the disk is full, removes the oldest points first. The next run merges. */
  private Conclusion<ArchiveVolume> makeRoom(
      RunningOperation operation, List<RemovalDecision> fates, RefusedException full)
      throws RefusedException, IOException, InterruptedException {
    long oldest = staying(fates).getFirst();
    int before = (int) fates.stream().takeWhile(fate -> fate.gid() < oldest).count();
    if (before == 0) throw full;
    Conclusion<ArchiveVolume> applied = apply(operation, oldest);
    return new Conclusion<>(
        new WorkResult.Retained(fates.size() - before, before, operation.seconds()),
        applied.effect(),
        applied.cleanup());
  }

  /**
   * After a full backup of a plain volume, the old chain has no continuation. So its last point
   * cannot be merged with a next one: its diff is deleted.
   */
  private void forgetEnd(String volume, long gid) throws RefusedException, IOException {
    DiffStore diffs = histories.of(volume);
    store.change(
        volume,
        before -> {
          boolean leadsOn =
              diffs.all().stream().anyMatch(kept -> kept.diff().from().begin() == gid);
          if (leadsOn || admission.held(before).test(gid)) return before;
          diffs.forget(
              diffs.all().stream().filter(kept -> kept.diff().to().begin() == gid).toList(),
              "nothing: by the policy it goes");
          return before;
        });
  }

  /** Removes images that are needed only by points that are being removed. */
  private ArchiveVolume withoutUnneeded(ArchiveVolume before, List<RemovalDecision> fates)
      throws IOException {
    LongPredicate held = admission.held(before);
    Set<Long> going =
        fates.stream()
            .filter(fate -> !fate.stays() && !held.test(fate.gid()))
            .map(RemovalDecision::gid)
            .collect(Collectors.toSet());
    RestorablePoints restorables = points.of(before);
    List<Long> left =
        restorables.withDeleted().stream()
            .map(Point::gid)
            .filter(gid -> !going.contains(gid))
            .toList();
    Set<Long> needed = RequiredPoints.images(restorables, left);
    long newest = fates.getLast().gid();
    return before.with(
        before.images().stream()
            .filter(image -> needed.contains(image.serial()) || image.point().gid() > newest)
            .toList());
  }
}
