package io.backstay.model;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Records whether a retention, merge or apply operation removes a point, or why the point is kept.
 *
 * @param reasons why the point is kept; empty if it is removed
 */
public record PointRemovalDecision(
    long gid, Instant time, Optional<String> label, List<String> reasons) {
  public PointRemovalDecision {
    reasons = List.copyOf(reasons);
  }

  public static PointRemovalDecision of(Point point, List<String> reasons) {
    return new PointRemovalDecision(point.gid(), point.time(), point.label(), reasons);
  }

  /** Whether the point is kept. */
  public boolean isRetained() {
    return !reasons.isEmpty();
  }

  /** Keeps the point for this reason, unless it is already kept for another. */
  public PointRemovalDecision orRetain(String reason) {
    return isRetained() ? this : new PointRemovalDecision(gid, time, label, List.of(reason));
  }
}
