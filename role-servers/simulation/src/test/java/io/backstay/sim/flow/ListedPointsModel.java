package io.backstay.sim.flow;

import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.Work;
import io.backstay.sim.InvariantViolation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * The points of one volume that archives have listed. A clean point stays clean until there is a
 * request that may remove it.
 */
final class ListedPointsModel {
  private final FlowVolumeModel volume;
  private final Map<String, ArchiveEntry> archives = new HashMap<>();
  private final Map<Long, Point> points = new HashMap<>();

  private static final class ArchiveEntry {
    private final NavigableSet<Long> listed = new TreeSet<>();
    private final NavigableSet<Long> deletableGids = new TreeSet<>();
    private final List<Work.Merge> merges = new ArrayList<>();
    private final List<Long> exported = new ArrayList<>();
    private final List<RetentionPolicy> policies = new ArrayList<>();
    private boolean retains;
    private long appliedUpTo = -1;
  }

  ListedPointsModel(FlowVolumeModel volume) {
    this.volume = volume;
  }

  private ArchiveEntry at(String archive) {
    return archives.computeIfAbsent(archive, _ -> new ArchiveEntry());
  }

  /** The known clean gids of the archive. */
  List<Long> cleanGids(String archive) {
    return List.copyOf(at(archive).listed);
  }

  /** Whether a listed point may have been removed. */
  boolean mayBeGone(String archive, long gid) {
    ArchiveEntry one = at(archive);
    if (one.exported.contains(gid)) return false;
    return gid < one.appliedUpTo
        || one.deletableGids.contains(gid)
        || one.retains && !volume.issuerOf(gid).gidHistory().isLabelled(gid)
        || one.merges.stream().anyMatch(merge -> merge.fromGid() < gid && gid < merge.toGid())
            && !volume.issuerOf(gid).gidHistory().isKept(gid);
  }

  /**
   * Adds the points that an archive has listed.
   *
   * @param before the points that it had listed before the request
   */
  void recordListing(String archive, List<Long> before, List<Point> notified) {
    ArchiveEntry one = at(archive);
    NavigableSet<Long> clean = new TreeSet<>();
    for (Point point : notified) {
      if (!point.clean()) continue;
      clean.add(point.gid());
      requireSame(archive, point);
    }
    for (long gid : before) {
      if (clean.contains(gid)) continue;
      if (!mayBeGone(archive, gid) || mustBeRetained(one, gid, clean))
        throw new InvariantViolation(
            "3",
            "gid %d of %s is lost at %s; there are %s"
                .formatted(gid, volume.name(), archive, clean));
      one.listed.remove(gid);
    }
    one.listed.addAll(clean);
  }

  /**
   * Whether every policy of the archive keeps the point, and no other operation could have removed
   * it (rule T1). Newer points only make it older.
   */
  private boolean mustBeRetained(ArchiveEntry one, long gid, NavigableSet<Long> left) {
    boolean byOthers =
        gid < one.appliedUpTo || !one.deletableGids.isEmpty() || !one.merges.isEmpty();
    if (byOthers || !one.retains) return false;
    int later = left.tailSet(gid, false).size();
    return one.policies.stream()
        .allMatch(policy -> later < policy.last() || volume.isYounger(gid, policy.within()));
  }

  /** A gid must have the same time and label at each archive (rule R2). */
  private void requireSame(String archive, Point point) {
    Point known = points.putIfAbsent(point.gid(), point);
    if (known == null) return;
    if (!known.time().equals(point.time()) || !known.label().equals(point.label()))
      throw new InvariantViolation(
          "3", "%s of %s at %s was %s elsewhere".formatted(point, volume.name(), archive, known));
  }

  /** Called when the archive serves the point: all requests to remove it must be refused. */
  void onExported(String archive, long gid) {
    at(archive).exported.add(gid);
  }

  /** Called when the export is about to be closed. */
  void onExportClosing(String archive, long gid) {
    at(archive).exported.remove(gid);
  }

  /** Called for each request that may remove points: from then on, they may be gone. */
  void onRequest(String archive, Work work) {
    ArchiveEntry one = at(archive);
    switch (work) {
      case Work.Apply apply -> one.appliedUpTo = Math.max(one.appliedUpTo, apply.gid());
      case Work.Merge merge -> one.merges.add(merge);
      case Work.DeletePoint delete -> one.deletableGids.add(delete.gid());
      case Work.SetRetention set -> set.policy().ifPresent(one.policies::add);
      case Work.Retain _ -> one.retains = true;
      default -> {}
    }
  }
}
