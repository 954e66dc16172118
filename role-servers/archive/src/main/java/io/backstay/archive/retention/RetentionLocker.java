package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/**
 * Points that cannot be removed before a given time. A lock is a hold that cannot be released.
 * Locks are stored with the volume, so a new policy does not lift them.
 */
public final class RetentionLocker {
  private final ServerContext context;
  private final PointResolver points;

  public RetentionLocker(ServerContext context, PointResolver points) {
    this.context = context;
    this.points = points;
  }

  /**
   * Adds the locks that the current policy requires. Call this in the transaction that destroys
   * points, so that a new point cannot be removed before it is locked.
   */
  public ArchiveVolumeMetadata metadataWithRequiredLocks(ArchiveVolumeMetadata before)
      throws IOException {
    Instant now = context.holdClock().now();
    ArchiveVolumeMetadata locked =
        before.withoutHoldsMatching(
            hold -> hold.isRetentionLock() && context.holdClock().isExpired(hold.expiry()));
    RetentionPolicy policy = before.retention().orElse(null);
    if (policy == null || policy.lock().isZero()) return locked;
    for (Point point :
        RetentionEvaluator.lockedPoints(policy, points.restorablePoints(before).points())) {
      // A timestamp in the future must not extend the lock.
      Instant from = point.time().isAfter(now) ? now : point.time();
      Instant end = from.plus(policy.lock());
      if (end.isAfter(now)) locked = locked.withHold(Hold.forRetentionLock(point.gid(), end));
    }
    return locked;
  }

  /** Adds lock information to points, for listings. */
  public List<Point> addLockInfoToPoints(ArchiveVolumeMetadata volume, List<Point> some)
      throws IOException {
    List<Hold> locks =
        metadataWithRequiredLocks(volume).holds().stream().filter(Hold::isRetentionLock).toList();
    return some.stream()
        .map(point ->
            locks.stream()
                .filter(lock -> lock.gid() == point.gid())
                .findFirst()
                .map(lock -> point.withLockUntil(lock.expiry()))
                .orElse(point))
        .toList();
  }

  /** Adds the lock's expiry time to the reason why a point is kept. */
  public static PointRemovalDecision addLockInfoToDecision(
      ArchiveVolumeMetadata volume, PointRemovalDecision decision) {
    if (!decision.reasons().contains(RetentionEvaluator.HELD)) return decision;
    return volume.holds().stream()
        .filter(hold -> hold.isRetentionLock() && hold.gid() == decision.gid())
        .findFirst()
        .map(lock ->
            new PointRemovalDecision(
                decision.gid(),
                decision.time(),
                decision.label(),
                decision.reasons().stream()
                    .map(reason ->
                        reason.equals(RetentionEvaluator.HELD)
                            ? "locked until " + lock.expiry()
                            : reason)
                    .toList()))
        .orElse(decision);
  }
}
