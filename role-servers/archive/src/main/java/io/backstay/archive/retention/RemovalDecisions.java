package io.backstay.archive.retention;

import io.backstay.model.Point;
import io.backstay.model.RemovalDecision;
import java.util.List;
import java.util.function.Function;

/** Per-point decisions that are computed during iteration instead of being stored. */
final class RemovalDecisions {
  private RemovalDecisions() {}

  static Iterable<RemovalDecision> of(List<Point> points, Function<Point, RemovalDecision> decide) {
    return () -> points.stream().map(decide).iterator();
  }
}
