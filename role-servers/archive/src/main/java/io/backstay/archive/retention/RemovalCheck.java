package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.OpenImages;
import io.backstay.model.Hold;
import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.RoleParts;
import io.backstay.volume.GrantUse;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/** The checks made before a point is destroyed: locks, holds and the operator's grant. */
public final class RemovalCheck {
  private final RoleParts parts;

  public RemovalCheck(RoleParts parts) {
    this.parts = parts;
  }

  /** Removes the holds kept for future replications, because those will no longer run. */
  public static ArchiveVolume withoutReplicas(ArchiveVolume volume) {
    ArchiveVolume alone = volume;
    for (Hold hold : volume.holds())
      if (hold.isForReplica()) alone = alone.release(hold.operation());
    return alone;
  }

  /** The current holds. The hold of a running operation does not expire. */
  List<Hold> holds(ArchiveVolume volume) {
    return volume.holds().stream()
        .filter(
            hold -> !parts.holdClock().isOver(hold.expiry()) || isRunning(volume, hold.operation()))
        .toList();
  }

  private static boolean isRunning(ArchiveVolume volume, String operation) {
    return volume.ledger().entries().stream()
        .anyMatch(entry ->
            entry.operation().equals(operation) && entry.state() == OperationReport.State.RUNNING);
  }

  /** Whether the point with this gid is held, or was deleted and can still be undeleted. */
  LongPredicate held(ArchiveVolume volume) {
    Set<Long> gids = holds(volume).stream().map(Hold::gid).collect(Collectors.toSet());
    volume
        .deletedPoints()
        .forEach((gid, deletion) -> {
          if (!parts.holdClock().isOver(deletion.until())) gids.add(gid);
        });
    return gids::contains;
  }

  /**
   * Refuses if a held point would be destroyed. Call this in the transaction that destroys the
   * points (rule X10).
   *
   * @param destroyed the gids that would be lost
   */
  public void refuseHeld(ArchiveVolume before, Command.Start start, LongPredicate destroyed)
      throws RefusedException {
    for (Hold hold : holds(before)) {
      if (destroyed.test(hold.gid())) throw hold.isLock() ? locked(start, hold) : held(start, hold);
    }
  }

  /**
   * Like {@link #refuseHeld}, but for an operation admitted before the hold was taken. The
   * operation waits until the hold is released.
   */
  public void requireFree(ArchiveVolume now, LongPredicate destroyed) throws IOException {
    for (Hold hold : holds(now)) {
      if (destroyed.test(hold.gid()))
        throw new IOException("point %d has since been placed on hold".formatted(hold.gid()));
    }
  }

  /** Like {@link #refuseHeld}, but protects points that are being read without a hold. */
  void refuseRead(OpenImages open, Command.Start start, long oldestLeft) throws RefusedException {
    Optional<Long> read = open.oldestRead(start.volume()).filter(gid -> gid < oldestLeft);
    if (read.isPresent()) throw held(start, read.get(), "by a read that is still running");
  }

  private static RefusedException locked(Command.Start start, Hold lock) {
    return new RefusedException(
        Refusal.of(RefusalCode.LOCKED, "point %d is locked".formatted(lock.gid()))
            .attempted("%s of %s".formatted(start.work().kind().word(), start.volume()))
            .found("the lock expires at " + lock.expiry())
            .next("wait for the lock to expire; it cannot be released early"));
  }

  private static RefusedException held(Command.Start start, Hold hold) {
    String by = "by %s until %s".formatted(hold.operation(), hold.expiry());
    if (!hold.isForReplica()) return held(start, hold.gid(), by);
    return new RefusedException(
        Refusal.of(RefusalCode.HELD, "the next replication will resume from point " + hold.gid())
            .attempted("%s of %s".formatted(start.work().kind().word(), start.volume()))
            .found("held " + by)
            .next("replicate the volume to that archive, then try again"));
  }

  private static RefusedException held(Command.Start start, long gid, String by) {
    return new RefusedException(
        Refusal.of(RefusalCode.HELD, "point %d is held".formatted(gid))
            .attempted("%s of %s".formatted(start.work().kind().word(), start.volume()))
            .found("held " + by)
            .next("wait for that operation to finish, cancel it, or close the export"));
  }

  ArchiveVolume using(ArchiveVolume before, Command.Start start, String command, String target)
      throws RefusedException {
    return new GrantUse(parts).use(before, start, command, target);
  }
}
