package io.backstay.archive.points;

import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;

/** A half-open span of time, divided into steps of equal length. The last step may be shorter. */
record TimeSteps(Instant from, Instant to, long stepMillis) {
  static TimeSteps of(Instant from, Instant to, int stepsMax) {
    long millis = Duration.between(from, to.minusNanos(1)).toMillis() + 1;
    return new TimeSteps(from, to, Math.ceilDiv(millis, stepsMax));
  }

  int count() {
    return indexOf(to.minusNanos(1)) + 1;
  }

  boolean contains(Instant time) {
    return !time.isBefore(from) && time.isBefore(to);
  }

  /** The step of a time within the span. */
  int indexOf(Instant time) {
    return (int) (Duration.between(from, time).toMillis() / stepMillis);
  }

  boolean overlaps(Instant begin, Instant end) {
    return begin.isBefore(end) && begin.isBefore(to) && end.isAfter(from);
  }

  /** Sets the bits of the steps that overlap a half-open period. */
  void mark(BitSet steps, Instant begin, Instant end) {
    if (!overlaps(begin, end)) return;
    steps.set(
        begin.isBefore(from) ? 0 : indexOf(begin),
        end.isAfter(to) ? count() : indexOf(end.minusNanos(1)) + 1);
  }
}
