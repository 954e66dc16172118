package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.KnownDamage;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.archive.retention.Locks;
import io.backstay.archive.retention.MergeWork;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/**
 * Copies the newest point of this archive to another archive (rule R1). The point is held as soon
 * as the ledger entry is written. The hold remains for several days after the operation, so that
 * the next replication finds a common point (rule R3).
 */
record ReplicateWork(
    RoleParts parts,
    VolumeStore<ArchiveVolume> store,
    VolumeHistories histories,
    PointImages points,
    MergeWork merges,
    Locks locks)
    implements Task<ArchiveVolume, Work.Replicate> {
  /** The shared point is released if the other archive stays unreachable this long. */
  private static final Duration SHARED_FOR = Duration.ofDays(7);

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.Replicate replicate)
      throws RefusedException, IOException {
    ProtectionRecord record = before.record().orElseThrow();
    String me = parts.config().name();
    if (replicate.archive().equals(me) || !record.copies().contains(replicate.archive()))
      throw new RefusedException(
          Refusal.of(RefusalCode.WRONG_STATE, "the destination archive does not store the volume")
              .attempted("replicate %s to %s".formatted(start.volume(), replicate.archive()))
              .found("the volume's archives: " + String.join(", ", record.copies()))
              .next("run the command again to add the archive"));
    return holding(before, start.operation());
  }

  /** Places a hold on the newest point, which is the point to copy. */
  private ArchiveVolume holding(ArchiveVolume before, String operation)
      throws RefusedException, IOException {
    Point newest =
        points
            .of(before)
            .newest()
            .orElseThrow(() ->
                new RefusedException(
                    Refusal.of(RefusalCode.POINT_NOT_FOUND, "there is nothing to replicate")
                        .attempted(
                            "replicate %s from %s"
                                .formatted(before.volume(), parts.config().name()))
                        .next("backstay backup full " + before.volume())));
    return before.hold(
        new Hold(
            operation,
            newest.gid(),
            parts.holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING)));
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.Replicate replicate)
      throws RefusedException, IOException, InterruptedException {
    String volume = operation.volume();
    ArchiveVolume now = store.get(volume);
    // The hold may have expired during a long outage of this archive.
    if (held(now, operation).isEmpty())
      now = store.change(volume, before -> holding(before, operation.operation()));
    long gid = held(now, operation).orElseThrow();
    WorkResult.Replicated result =
        new Replication(this, operation, replicate, KnownDamage.isKnown(now)).upTo(gid);
    return new Conclusion<>(
        result,
        before ->
            ended(
                shared(before, replicate.archive(), result.gid()),
                operation.operation(),
                replicate));
  }

  /**
   * An archive that receives the log needs no further replication, so the hold kept for it is
   * released. Otherwise, later points could not be merged or applied for days.
   */
  private static ArchiveVolume ended(
      ArchiveVolume before, String operation, Work.Replicate replicate) {
    ArchiveVolume after = before.release(operation);
    ProtectionRecord record = before.record().orElseThrow();
    boolean getsLog = record.log().isPresent() && record.archives().contains(replicate.archive());
    return getsLog ? after.release(Hold.forReplicaAt(replicate.archive())) : after;
  }

  private static Optional<Long> held(ArchiveVolume volume, RunningOperation operation) {
    return volume.holds().stream()
        .filter(hold -> hold.operation().equals(operation.operation()))
        .map(Hold::gid)
        .findFirst();
  }

  /**
   * Places a hold on the point from which the next replication will start. The other archive has
   * this point or is about to receive it. That archive needs no hold, because an archive always
   * keeps its newest point (rule T2).
   */
  void keepShared(String volume, String archive, long gid) throws IOException {
    store.update(volume, before -> shared(before, archive, gid));
  }

  private ArchiveVolume shared(ArchiveVolume before, String archive, long gid) {
    Hold hold = new Hold(Hold.forReplicaAt(archive), gid, parts.holdClock().now().plus(SHARED_FOR));
    return before.release(hold.operation()).hold(hold);
  }

  @Override
  public ArchiveVolume givenUp(ArchiveVolume before, LedgerEntry entry, Work.Replicate replicate) {
    return ended(before, entry.operation(), replicate);
  }
}
