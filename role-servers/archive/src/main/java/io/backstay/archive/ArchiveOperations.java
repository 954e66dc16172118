package io.backstay.archive;

import io.backstay.archive.bucket.BucketTasks;
import io.backstay.archive.bucket.Buckets;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.intake.Intakes;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.EarlierVolumes;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.repair.HealWork;
import io.backstay.archive.repair.RestoreDrillRun;
import io.backstay.archive.repair.SourceProofWork;
import io.backstay.archive.repair.VerifyRun;
import io.backstay.archive.retention.ApplyWork;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.archive.retention.Locks;
import io.backstay.archive.retention.MergeWork;
import io.backstay.archive.retention.PointDeletion;
import io.backstay.archive.retention.RemovalCheck;
import io.backstay.archive.retention.RetainWork;
import io.backstay.archive.retention.SetRetentionWork;
import io.backstay.archive.scrub.Scrubber;
import io.backstay.model.BucketWork;
import io.backstay.model.Heal;
import io.backstay.model.Hold;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RestoreDrill;
import io.backstay.model.Scrub;
import io.backstay.model.VerifySource;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.target.Targets;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole;
import io.backstay.volume.Task.Assigned;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** The operations of an archive. {@link #assign} lists them. */
public final class ArchiveOperations implements OperationRole<ArchiveVolume> {
  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final Intakes intakes;
  private final AddCopy adds;
  private final UpdateCopy<Work.Resize> resizes;
  private final UpdateCopy<Work.SetVolume> sets;
  private final ClearWork clears;
  private final HeldPointWork<Work.Restore> restores;
  private final HeldPointWork<Work.Verify> verifies;
  private final HeldPointWork<RestoreDrill> drills;
  private final SourceProofWork proofs;
  private final HealWork healings;
  private final Scrubber scrubber;
  private final ApplyWork applies;
  private final MergeWork merges;
  private final PointDeletion deletions;
  private final ReplicateWork replications;
  private final SetRetentionWork policies;
  private final RetainWork retentions;
  private final BucketTasks bucketTasks;
  private final Locks locks;
  private final EarlierVolumes earlier;

  public ArchiveOperations(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      Intakes intakes,
      Targets targets,
      VolumeHistories histories,
      PointImages points,
      EarlierVolumes earlier,
      DeletedVolumes deleted,
      Scrubber scrubber,
      Buckets buckets) {
    this.scrubber = scrubber;
    this.earlier = earlier;
    this.parts = parts;
    this.store = store;
    this.intakes = intakes;
    RemovalCheck admission = new RemovalCheck(parts);
    this.adds = new AddCopy(parts, store, deleted, buckets);
    this.resizes =
        new UpdateCopy<>(parts, record -> new WorkResult.VolumeResized(record.sizeBytes()));
    this.sets = new UpdateCopy<>(parts, record -> new WorkResult.VolumeSet(record.version()));
    this.clears = new ClearWork(parts, store, histories, points, admission, deleted);
    this.restores =
        new HeldPointWork<>(
            parts,
            points,
            Work.Restore::gid,
            (operation, image, work) ->
                new RestoreRun(parts, targets, work).restore(operation, image));
    this.verifies =
        new HeldPointWork<>(
            parts,
            points,
            Work.Verify::gid,
            (operation, image, work) -> new VerifyRun(parts, work).verify(operation, image));
    this.drills =
        new HeldPointWork<>(
            parts,
            points,
            RestoreDrill::gid,
            (operation, image, work) ->
                new RestoreDrillRun(
                        parts,
                        store.directory(operation.volume()),
                        points.of(operation.volume()).upTo(work.gid()).orElseThrow())
                    .drill(operation, image));
    this.proofs = new SourceProofWork(parts, store, histories, points);
    this.healings = new HealWork(parts, store, histories, points, scrubber);
    ArchiveParts at = new ArchiveParts(parts, store, histories, points);
    this.bucketTasks = new BucketTasks(at, buckets, intakes);
    this.applies = new ApplyWork(at, admission);
    this.merges = new MergeWork(at, admission);
    this.policies = new SetRetentionWork(parts.time(), admission);
    this.locks = new Locks(parts, points);
    this.replications = new ReplicateWork(parts, store, histories, points, merges, locks);
    this.retentions =
        new RetainWork(parts, store, histories, points, admission, merges, applies, locks);
    this.deletions = new PointDeletion(parts, histories, points, admission);
  }

  @Override
  public Assigned<ArchiveVolume, ?> assign(Work work) throws RefusedException {
    if (!(work instanceof Work.AtArchive here)) throw OperationRole.notHere("an archive", work);
    return switch (here) {
      case Work.AddVolume add -> new Assigned<>(adds, add);
      case Work.Resize resize -> new Assigned<>(resizes, resize);
      case Work.SetVolume set -> new Assigned<>(sets, set);
      case Work.ClearVolume clear -> new Assigned<>(clears, clear);
      case Work.Restore restore -> new Assigned<>(restores, restore);
      case Work.Verify verify -> new Assigned<>(verifies, verify);
      case RestoreDrill drill -> new Assigned<>(drills, drill);
      case Heal heal -> new Assigned<>(healings, heal);
      case Scrub scrub -> new Assigned<>(scrubber, scrub);
      case VerifySource verify -> new Assigned<>(proofs, verify);
      case Work.DeletePoint delete -> new Assigned<>(deletions, delete);
      case Work.Apply apply -> new Assigned<>(applies, apply);
      case Work.Merge merge -> new Assigned<>(merges, merge);
      case Work.SetRetention set -> new Assigned<>(policies, set);
      case Work.Retain retain -> new Assigned<>(retentions, retain);
      case Work.Replicate replicate -> new Assigned<>(replications, replicate);
      case BucketWork inBucket -> new Assigned<>(bucketTasks, inBucket);
    };
  }

  RetainWork retentions() {
    return retentions;
  }

  /** Shows the effect of a merge or an apply, without changing anything. */
  Reply.Fates plan(Command.PlanRemoval plan) throws RefusedException, IOException {
    ArchiveVolume volume = locks.noted(store.get(plan.volume()));
    Iterable<RemovalDecision> fates =
        switch (plan.work()) {
          case Work.Merge merge -> merges.fates(volume, merge);
          case Work.Apply apply ->
              applies.fates(volume, new Command.Start("plan", plan.volume(), 0, apply), apply);
          default -> throw OperationRole.notHere("a plan", plan.work());
        };
    return Reply.Fates.from(plan.fromGid(), fates);
  }

  @Override
  public void prepare(Command.Start start)
      throws RefusedException, IOException, InterruptedException {
    earlier.setAside(start.work());
    if (start.work() instanceof Work.ClearVolume) intakes.displace(start.volume());
  }

  @Override
  public ArchiveVolume admit(
      ArchiveVolume before, Command.Start start, Collection<OperationKind> running)
      throws RefusedException, IOException {
    Assigned<ArchiveVolume, ?> assigned = assign(start.work());
    if (start.work() instanceof Work.AddVolume add && AddCopy.isSame(before, add)) return before;
    if (before.isDeleted()) requireHarmless(start);
    ArchiveVolume.TABLE.admit(
        start.volume(), before.state(), start.work().kind(), running(start, running));
    boolean mayDestroy =
        switch (start.work().kind()) {
          case RETAIN, SET_RETENTION -> true;
          default -> start.work().kind().destroys();
        };
    return assigned.admit(mayDestroy ? locks.noted(before) : before, start);
  }

  /** A cleared volume can only be read, undeleted or permanently deleted. */
  private static void requireHarmless(Command.Start start) throws RefusedException {
    switch (start.work().kind()) {
      case RESTORE, VERIFY, CLEAR_VOLUME -> {}
      default ->
          throw new RefusedException(
              Refusal.of(RefusalCode.WRONG_STATE, "the volume was cleared")
                  .attempted("%s of %s".formatted(start.work().kind().word(), start.volume()))
                  .next(
                      "undelete the volume first: backstay volume undelete "
                          + Names.volumeOf(start.volume())));
    }
  }

  private Collection<OperationKind> running(
      Command.Start start, Collection<OperationKind> inLedger) {
    List<OperationKind> all = new ArrayList<>(inLedger);
    if (intakes.isActive(start.volume())) all.add(OperationKind.FULL_BACKUP);
    return all;
  }

  @Override
  public ArchiveVolume parked(ArchiveVolume before, LedgerEntry entry) {
    Instant until = parts.holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING);
    return before.holds().stream()
        .filter(hold -> hold.operation().equals(entry.operation()))
        .findFirst()
        .map(hold -> before.hold(new Hold(hold.operation(), hold.gid(), until)))
        .orElse(before);
  }
}
