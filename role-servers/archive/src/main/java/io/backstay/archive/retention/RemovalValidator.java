package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageReadTracker;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.OperationReport;
import io.backstay.operation.GrantRedeemer;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/** The checks made before a point is destroyed: locks, holds and the operator's grant. */
public final class RemovalValidator {
  private final ServerContext context;

  public RemovalValidator(ServerContext context) {
    this.context = context;
  }

  /** Removes the holds kept for future replications, because those will no longer run. */
  public static ArchiveVolumeMetadata metadataWithoutReplicaHolds(ArchiveVolumeMetadata volume) {
    ArchiveVolumeMetadata alone = volume;
    for (Hold hold : volume.holds())
      if (hold.isReplicaHoldId()) alone = alone.withoutHold(hold.operation());
    return alone;
  }

  /** The current holds. The hold of a running operation does not expire. */
  List<Hold> holds(ArchiveVolumeMetadata volume) {
    return volume.holds().stream()
        .filter(hold ->
            !context.holdClock().isExpired(hold.expiry()) || isRunning(volume, hold.operation()))
        .toList();
  }

  private static boolean isRunning(ArchiveVolumeMetadata volume, String operation) {
    return volume.ledger().entries().stream()
        .anyMatch(entry ->
            entry.operation().equals(operation) && entry.state() == OperationReport.State.RUNNING);
  }

  /** Whether the point with this gid is held, or was deleted and can still be undeleted. */
  LongPredicate heldGids(ArchiveVolumeMetadata volume) {
    Set<Long> gids = holds(volume).stream().map(Hold::gid).collect(Collectors.toSet());
    volume
        .deletedPoints()
        .forEach((gid, deletion) -> {
          if (!context.holdClock().isExpired(deletion.until())) gids.add(gid);
        });
    return gids::contains;
  }

  /**
   * Refuses if a held point would be destroyed. Call this in the transaction that destroys the
   * points.
   *
   * @param destroyed the gids that would be lost
   */
  public void requireNotHeld(
      ArchiveVolumeMetadata before, Command.StartOperation start, LongPredicate destroyed)
      throws BackstayException {
    for (Hold hold : holds(before)) {
      if (destroyed.test(hold.gid()))
        throw hold.isRetentionLock() ? lockedError(start, hold) : heldError(start, hold);
    }
  }

  /**
   * Like {@link #requireNotHeld}, but for an operation admitted before the hold was taken. The
   * operation waits until the hold is released.
   */
  public void requireStillNotHeld(ArchiveVolumeMetadata now, LongPredicate destroyed)
      throws IOException {
    for (Hold hold : holds(now)) {
      if (destroyed.test(hold.gid()))
        throw new IOException("point %d has since been placed on hold".formatted(hold.gid()));
    }
  }

  /** Like {@link #requireNotHeld}, but protects points that are being read without a hold. */
  void requireNoReaders(ImageReadTracker open, Command.StartOperation start, long oldestLeft)
      throws BackstayException {
    Optional<Long> read = open.oldestGidInUse(start.volume()).filter(gid -> gid < oldestLeft);
    if (read.isPresent()) throw heldError(start, read.get(), "by a read that is still running");
  }

  private static BackstayException lockedError(Command.StartOperation start, Hold lock) {
    return ErrorCode.LOCKED
        .exception("point %d is locked".formatted(lock.gid()))
        .attempted("%s of %s".formatted(start.work().kind().externalName(), start.volume()))
        .found("the lock expires at " + lock.expiry())
        .next("wait for the lock to expire; it cannot be released early");
  }

  private static BackstayException heldError(Command.StartOperation start, Hold hold) {
    String by = "by %s until %s".formatted(hold.operation(), hold.expiry());
    if (!hold.isReplicaHoldId()) return heldError(start, hold.gid(), by);
    return ErrorCode.HELD
        .exception("the next replication will resume from point " + hold.gid())
        .attempted("%s of %s".formatted(start.work().kind().externalName(), start.volume()))
        .found("held " + by)
        .next("replicate the volume to that archive, then try again");
  }

  private static BackstayException heldError(Command.StartOperation start, long gid, String by) {
    return ErrorCode.HELD
        .exception("point %d is held".formatted(gid))
        .attempted("%s of %s".formatted(start.work().kind().externalName(), start.volume()))
        .found("held " + by)
        .next("wait for that operation to finish, cancel it, or close the export");
  }

  ArchiveVolumeMetadata consumeGrant(
      ArchiveVolumeMetadata before, Command.StartOperation start, String command, String target)
      throws BackstayException {
    return new GrantRedeemer(context).redeem(before, start, command, target);
  }
}
