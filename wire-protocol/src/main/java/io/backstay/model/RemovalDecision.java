package io.backstay.model;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Records whether a retention, merge or apply operation removes a point, or why the point is kept.
 *
 * @param reasons why the point is kept; empty if it is removed
 */
public record RemovalDecision(
    long gid, Instant time, Optional<String> label, List<String> reasons) {
  public RemovalDecision {
    reasons = List.copyOf(reasons);
  }

  public static RemovalDecision of(Point point, List<String> reasons) {
    return new RemovalDecision(point.gid(), point.time(), point.label(), reasons);
  }

  /** Whether the point is kept. */
  public boolean isRetained() {
    return !reasons.isEmpty();
  }
}
