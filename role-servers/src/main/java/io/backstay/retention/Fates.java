package io.backstay.retention;

import io.backstay.model.Point;
import io.backstay.model.RemovalDecision;
import java.util.List;
import java.util.function.Function;

/** Decisions about points that are made one by one while they are read, and not kept (rule G1). */
final class Fates {
  private Fates() {}

  static Iterable<RemovalDecision> of(List<Point> points, Function<Point, RemovalDecision> decide) {
    return () -> points.stream().map(decide).iterator();
  }
}
