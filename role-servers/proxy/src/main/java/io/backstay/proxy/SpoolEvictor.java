package io.backstay.proxy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.VolumeRecord;
import io.backstay.server.ServerContext;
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
 * has them. This stops a dead archive from filling the disk. When the lagging archive returns, a
 * replication copies the missing data.
 *
 * <p>A diff is deleted only if an up-to-date archive has stored it as part of a listed restorable
 * point. The up-to-date archive also places a hold on the point at which the missing diffs begin,
 * so that the replication needs to send only diffs.
 */
final class SpoolEvictor {
  private static final Logger LOG = LoggerFactory.getLogger(SpoolEvictor.class);

  /** Diffs are not kept for an archive that lags by more than this, even if there is space. */
  static final Duration LAG_MAX = Duration.ofDays(7);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);

  /** Number of diffs deleted per batch, limited so that new diffs do not have to wait. */
  private static final int BATCH_MAX = 200;

  private final ServerContext context;
  private final VolumeDiffForwarder volume;
  private final String archive;
  private final Set<String> behind = new HashSet<>();
  private final Map<String, OldestMissing> oldest = new HashMap<>();
  private long polledNanos;

  /**
   * The oldest diff that an archive lacks.
   *
   * @param sinceNanos when this process first saw this diff as missing, by the monotonic clock
   */
  private record OldestMissing(DiffId diff, long sinceNanos) {}

  /**
   * @param archive the archive that has stored the diffs
   */
  SpoolEvictor(ServerContext context, VolumeDiffForwarder volume, String archive) {
    this.context = context;
    this.volume = volume;
    this.archive = archive;
    this.polledNanos = context.env().nanoTime();
  }

  /** Call this regularly while the archive is reachable. */
  void poll() throws InterruptedException {
    if (context.env().nanoTime() - polledNanos < POLL_INTERVAL.toNanos()) return;
    polledNanos = context.env().nanoTime();
    try {
      VolumeRecord record = volume.record();
      Set<String> others = volume.spool().laggingArchives();
      others.addAll(record.allArchives());
      others.remove(archive);
      for (String other : others) poll(record, other);
    } catch (BackstayException | IOException e) {
      LOG.warn(
          "volume {}: still keeping diffs for an unreachable archive: {}",
          volume.name(),
          e.getMessage());
    }
  }

  private void poll(VolumeRecord record, String other)
      throws BackstayException, IOException, InterruptedException {
    if (volume.isArchiveAccepting(other)) behind.remove(other);
    DiffIdSet waiting = volume.spool().pendingFor(other, archive);
    if (waiting.isEmpty()) return;
    // The other archive no longer serves the volume, so only the remaining archives need these
    // diffs.
    if (!record.allArchives().contains(other)) {
      release(record, other, waiting.stream().limit(BATCH_MAX).toList());
      return;
    }
    DiffId first = waiting.first().orElseThrow();
    long now = context.env().nanoTime();
    OldestMissing since =
        oldest.compute(
            other,
            (_, known) ->
                known == null || !known.diff().equals(first)
                    ? new OldestMissing(first, now)
                    : known);
    Duration lag = Duration.ofNanos(now - since.sinceNanos());
    boolean leave =
        record.replicas().contains(other)
            || lag.compareTo(LAG_MAX) > 0
            || !volume.isArchiveAccepting(other) && volume.isDiskHalfFull();
    if (!leave) return;
    TreeSet<Long> points = pointsFrom(first.gid());
    List<DiffId> evicted =
        waiting.stream()
            .filter(
                diff -> isInAPoint(diff, points, waiting.last(diff.session()).orElseThrow().gid()))
            .limit(BATCH_MAX)
            .toList();
    if (evicted.isEmpty()) return;
    if (!behind.contains(other)) holdForCatchUp(other, first.gid() - 1, points.first());
    release(record, other, evicted);
    // The lagging archive has made no progress, so later diffs get no new grace period.
    evicted.forEach(waiting::remove);
    waiting
        .first()
        .ifPresent(next -> oldest.put(other, new OldestMissing(next, since.sinceNanos())));
  }

  private void release(VolumeRecord record, String other, List<DiffId> evicted) throws IOException {
    for (DiffId id : evicted) {
      Optional<SpooledDiff> diff = volume.spool().find(id);
      if (diff.isPresent()) volume.spool().markDelivered(diff.get(), other, record.archives());
    }
    volume.progressSignal().signal();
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
  private void holdForCatchUp(String other, long begin, long first)
      throws BackstayException, IOException, InterruptedException {
    if (!tryHold(other, begin) && !tryHold(other, first))
      throw ErrorCode.POINT_NOT_FOUND.exception(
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
  private boolean tryHold(String other, long gid) throws IOException, InterruptedException {
    var hold = new Command.TakeHold(Hold.replicaHoldId(other), volume.name(), gid, LAG_MAX);
    return !(context.servers().call(archive, hold) instanceof Reply.Refused);
  }

  /** One page of restorable points, starting at this gid. Call again for the next page. */
  private TreeSet<Long> pointsFrom(long gid)
      throws BackstayException, IOException, InterruptedException {
    TreeSet<Long> points = new TreeSet<>();
    switch (context.servers().call(archive, new Command.ListPoints(volume.name(), gid, 0))) {
      case Reply.Points page ->
          page.points().stream()
              .filter(point -> point.clean())
              .forEach(point -> points.add(point.gid()));
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw new IOException("unexpected reply to a request for points: " + other.description());
    }
    return points;
  }
}
