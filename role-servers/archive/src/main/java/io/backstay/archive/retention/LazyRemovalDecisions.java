package io.backstay.archive.retention;

import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import java.util.List;
import java.util.function.Function;

/** Per-point decisions that are computed during iteration instead of being stored. */
final class LazyRemovalDecisions {
  private LazyRemovalDecisions() {}

  static Iterable<PointRemovalDecision> of(
      List<Point> points, Function<Point, PointRemovalDecision> decide) {
    return () -> points.stream().map(decide).iterator();
  }
}
