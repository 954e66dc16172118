package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.PointImages;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.RemovalDecision;
import io.backstay.model.RetentionPolicy;
import io.backstay.server.RoleParts;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/**
 * Points that cannot be removed before a given time (rule T1). A lock is a hold that cannot be
 * released. Locks are stored with the volume, so a new policy does not lift them.
 */
public record Locks(RoleParts parts, PointImages points) {
  /**
   * Adds the locks that the current policy requires. Call this in the transaction that destroys
   * points, so that a new point cannot be removed before it is locked.
   */
  public ArchiveVolume noted(ArchiveVolume before) throws IOException {
    Instant now = parts.holdClock().now();
    ArchiveVolume noted =
        before.withoutHolds(hold -> hold.isLock() && parts.holdClock().isOver(hold.expiry()));
    RetentionPolicy policy = before.retention().orElse(null);
    if (policy == null || policy.lock().isZero()) return noted;
    for (Point point : Retention.locked(policy, points.of(before).points())) {
      // A timestamp in the future must not extend the lock.
      Instant from = point.time().isAfter(now) ? now : point.time();
      Instant end = from.plus(policy.lock());
      if (end.isAfter(now)) noted = noted.hold(Hold.lock(point.gid(), end));
    }
    return noted;
  }

  /** Adds lock information to points, for listings. */
  public List<Point> shown(ArchiveVolume volume, List<Point> some) throws IOException {
    List<Hold> locks = noted(volume).holds().stream().filter(Hold::isLock).toList();
    return some.stream()
        .map(point ->
            locks.stream()
                .filter(lock -> lock.gid() == point.gid())
                .findFirst()
                .map(lock -> point.lockedUntil(lock.expiry()))
                .orElse(point))
        .toList();
  }

  /** Adds the lock's expiry time to the reason why a point is kept. */
  public static RemovalDecision explained(ArchiveVolume volume, RemovalDecision fate) {
    if (!fate.reasons().contains(Retention.HELD)) return fate;
    return volume.holds().stream()
        .filter(hold -> hold.isLock() && hold.gid() == fate.gid())
        .findFirst()
        .map(lock ->
            new RemovalDecision(
                fate.gid(),
                fate.time(),
                fate.label(),
                fate.reasons().stream()
                    .map(reason ->
                        reason.equals(Retention.HELD) ? "locked until " + lock.expiry() : reason)
                    .toList()))
        .orElse(fate);
  }
}
