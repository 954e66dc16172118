package io.backstay.proxy;

import io.backstay.model.Hold;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.server.RoleParts;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes diffs that only an offline or lagging archive still needs, provided that another archive
 * has them (rule R4). This stops a dead archive from filling the disk. When the lagging archive
 * returns, a replication copies the missing data.
 *
 * <p>A diff is deleted only if an up-to-date archive has stored it as part of a listed restorable
 * point. The up-to-date archive also places a hold on the point at which the missing diffs begin,
 * so that the replication needs to send only diffs.
 */
final class UnneededDiffs {
  private static final Logger LOG = LoggerFactory.getLogger(UnneededDiffs.class);

  /** Diffs are not kept for an archive that lags by more than this, even if there is space. */
  static final Duration LAG_MAX = Duration.ofDays(7);

  private static final Duration LOOK = Duration.ofSeconds(10);

  /** Number of diffs deleted per batch, limited so that new diffs do not have to wait. */
  private static final int AT_ONCE = 200;

  private final RoleParts parts;
  private final OpenVolume volume;
  private final String archive;
  private final Set<String> behind = new HashSet<>();
  private final Map<String, Oldest> oldest = new HashMap<>();
  private long lookedNanos;

  /**
   * The oldest diff that an archive lacks.
   *
   * @param sinceNanos when this process first saw this diff as missing, by the monotonic clock
   */
  private record Oldest(DiffId diff, long sinceNanos) {}

  /**
   * @param archive the archive that has stored the diffs
   */
  UnneededDiffs(RoleParts parts, OpenVolume volume, String archive) {
    this.parts = parts;
    this.volume = volume;
    this.archive = archive;
    this.lookedNanos = parts.time().nanos();
  }

  /** Call this regularly while the archive is reachable. */
  void look() throws InterruptedException {
    if (parts.time().nanos() - lookedNanos < LOOK.toNanos()) return;
    lookedNanos = parts.time().nanos();
    try {
      ProtectionRecord record = volume.record();
      Set<String> others = volume.spool().awaited();
      others.addAll(record.copies());
      others.remove(archive);
      for (String other : others) look(record, other);
    } catch (RefusedException | IOException e) {
      LOG.warn(
          "volume {}: still keeping diffs for an unreachable archive: {}",
          volume.name(),
          e.getMessage());
    }
  }

  private void look(ProtectionRecord record, String other)
      throws RefusedException, IOException, InterruptedException {
    if (volume.takes(other)) behind.remove(other);
    DiffIds waiting = volume.spool().waitingFor(other, archive);
    if (waiting.isEmpty()) return;
    // The other archive no longer serves the volume, so only the remaining archives need these
    // diffs (rule R9).
    if (!record.copies().contains(other)) {
      release(record, other, waiting.stream().limit(AT_ONCE).toList());
      return;
    }
    DiffId first = waiting.first().orElseThrow();
    long now = parts.time().nanos();
    Oldest since =
        oldest.compute(
            other,
            (_, known) ->
                known == null || !known.diff().equals(first) ? new Oldest(first, now) : known);
    Duration lag = Duration.ofNanos(now - since.sinceNanos());
    boolean leave =
        record.replicas().contains(other)
            || lag.compareTo(LAG_MAX) > 0
            || !volume.takes(other) && volume.isDiskHalfFull();
    if (!leave) return;
    TreeSet<Long> points = pointsFrom(first.gid());
    List<DiffId> going =
        waiting.stream()
            .filter(
                diff -> isInAPoint(diff, points, waiting.last(diff.session()).orElseThrow().gid()))
            .limit(AT_ONCE)
            .toList();
    if (going.isEmpty()) return;
    if (!behind.contains(other)) leaveBehind(other, first.gid() - 1, points.first());
    release(record, other, going);
    // The lagging archive has made no progress, so later diffs get no new grace period.
    going.forEach(waiting::remove);
    waiting.first().ifPresent(next -> oldest.put(other, new Oldest(next, since.sinceNanos())));
  }

  private void release(ProtectionRecord record, String other, List<DiffId> going)
      throws IOException {
    for (DiffId id : going) {
      Optional<SpooledDiff> diff = volume.spool().find(id);
      if (diff.isPresent()) volume.spool().delivered(diff.get(), other, record.archives());
    }
    volume.moved().open();
  }

  /**
   * @param newest the session's highest gid; only points up to this gid can include the diff
   */
  private static boolean isInAPoint(DiffId diff, TreeSet<Long> points, long newest) {
    Long point = points.ceiling(diff.gid());
    return point != null && point <= newest;
  }

  /**
   * Places a hold on a point from which replication can resume. Called before the first of the
   * other archive's diffs is deleted.
   *
   * @param begin the point after which the other archive lacks all diffs
   * @param first the next point, held instead if {@code begin} is not a point: after a spool is
   *     lost, the new spool may start with diffs that the other archive already has
   */
  private void leaveBehind(String other, long begin, long first)
      throws RefusedException, IOException, InterruptedException {
    if (!hold(other, begin) && !hold(other, first))
      throw new RefusedException(
          RefusalCode.POINT_NOT_FOUND,
          "%s has no point from which to replicate to %s".formatted(archive, other));
    behind.add(other);
    LOG.warn(
        "volume {}: diffs from gid {} onward are no longer kept for {}; copy them from {}"
            + " with 'backstay replicate'",
        volume.name(),
        begin,
        other,
        archive);
  }

  /** Places a hold on the point. Returns false if there is no such point. */
  private boolean hold(String other, long gid) throws IOException, InterruptedException {
    var hold = new Command.TakeHold(Hold.forReplicaAt(other), volume.name(), gid, LAG_MAX);
    return !(parts.servers().call(archive, hold) instanceof Reply.Refused);
  }

  /** One page of restorable points, starting at this gid. Call again for the next page. */
  private TreeSet<Long> pointsFrom(long gid)
      throws RefusedException, IOException, InterruptedException {
    TreeSet<Long> points = new TreeSet<>();
    switch (parts.servers().call(archive, new Command.ListPoints(volume.name(), gid, 0))) {
      case Reply.Points page ->
          page.points().stream()
              .filter(point -> point.clean())
              .forEach(point -> points.add(point.gid()));
      case Reply.Refused refused -> throw new RefusedException(refused.refusal());
      case Reply other ->
          throw new IOException("unexpected reply to a request for points: " + other.words());
    }
    return points;
  }
}
