package io.backstay.model;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A preview of how a retention, merge or apply operation would affect a volume's points. The
 * summary's size does not depend on the number of points.
 *
 * @param kept number of points kept, across all pages
 * @param removed number of points removed, across all pages
 * @param firstRemoved the oldest point that is removed, on any page
 * @param lastRemoved the newest point that is removed
 * @param rows one page, oldest first
 * @param nextGid the first point of the next page; empty if this is the last page
 */
public record PointRemovalPreview(
    long kept,
    long removed,
    Optional<PointId> firstRemoved,
    Optional<PointId> lastRemoved,
    List<Row> rows,
    Optional<Long> nextGid) {
  public static final int ROWS_MAX = 500;

  public static final PointRemovalPreview NONE = pageOfDecisions(List.of(), 0);

  /** Identifies a point. */
  public record PointId(long gid, Instant time) {
    private static PointId of(PointRemovalDecision decision) {
      return new PointId(decision.gid(), decision.time());
    }
  }

  /**
   * Consecutive points with the same decision. A labelled point has a row of its own.
   *
   * @param reasons why the points are kept; empty if they are removed
   */
  public record Row(
      PointId first, PointId last, long points, Optional<String> label, List<String> reasons) {
    public Row {
      reasons = List.copyOf(reasons);
    }

    public boolean isRetained() {
      return !reasons.isEmpty();
    }

    public boolean containsGid(long gid) {
      return first.gid <= gid && gid <= last.gid;
    }

    private static Row of(PointRemovalDecision decision) {
      PointId pointId = PointId.of(decision);
      return new Row(pointId, pointId, 1, decision.label(), decision.reasons());
    }

    private boolean canAppend(PointRemovalDecision next) {
      return label.isEmpty() && next.label().isEmpty() && reasons.equals(next.reasons());
    }

    private Row append(PointRemovalDecision next) {
      return new Row(first, PointId.of(next), points + 1, label, reasons);
    }
  }

  public PointRemovalPreview {
    rows = List.copyOf(rows);
  }

  /**
   * Reads the decisions in one pass and holds no more than one page in memory.
   *
   * @param decisions in gid order
   * @param fromGid the page begins at this point; earlier points are only counted
   */
  public static PointRemovalPreview pageOfDecisions(
      Iterable<PointRemovalDecision> decisions, long fromGid) {
    long kept = 0;
    long removed = 0;
    Optional<PointId> firstRemoved = Optional.empty();
    Optional<PointId> lastRemoved = Optional.empty();
    List<Row> rows = new ArrayList<>();
    Optional<Long> nextGid = Optional.empty();
    for (PointRemovalDecision decision : decisions) {
      if (decision.isRetained()) kept++;
      else {
        lastRemoved = Optional.of(PointId.of(decision));
        if (removed++ == 0) firstRemoved = lastRemoved;
      }
      if (decision.gid() < fromGid || nextGid.isPresent()) continue;
      if (!rows.isEmpty() && rows.getLast().canAppend(decision))
        rows.add(rows.removeLast().append(decision));
      else if (rows.size() < ROWS_MAX) rows.add(Row.of(decision));
      else nextGid = Optional.of(decision.gid());
    }
    return new PointRemovalPreview(kept, removed, firstRemoved, lastRemoved, rows, nextGid);
  }

  /** Whether there were no points to evaluate. */
  public boolean evaluatedNoPoints() {
    return kept + removed == 0;
  }
}
