package io.backstay.archive.points;

import io.backstay.model.Point;
import io.backstay.model.Timeline;
import io.backstay.model.Timeline.NotablePoint;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Adds up points into the steps of a {@link Timeline}, without keeping them. */
final class TimelineAccumulator {
  private final TimeSteps span;
  private final Map<Long, Instant> locks;
  private final Map<Long, String> proofs;

  private final int[] counts;
  private final Instant[] firsts;
  private final Instant[] lasts;
  private final BitSet covered = new BitSet();
  private final BitSet uncovered = new BitSet();
  private final BitSet locked = new BitSet();
  private final Map<NotablePoint.Kind, Deque<NotablePoint>> marks =
      new EnumMap<>(NotablePoint.Kind.class);
  private boolean hasOmittedMarkers;

  /**
   * @param locks the end of each lock, by gid
   * @param proofs the description of each proof, by gid
   */
  TimelineAccumulator(TimeSteps span, Map<Long, Instant> locks, Map<Long, String> proofs) {
    this.span = span;
    this.locks = locks;
    this.proofs = proofs;
    this.counts = new int[span.count()];
    this.firsts = new Instant[span.count()];
    this.lasts = new Instant[span.count()];
  }

  void add(Point point) {
    Instant time = point.time();
    if (!span.contains(time)) return;
    int step = span.indexOf(time);
    if (counts[step]++ == 0) firsts[step] = lasts[step] = time;
    else if (time.isAfter(lasts[step])) lasts[step] = time;
    else if (time.isBefore(firsts[step])) firsts[step] = time;

    if (point.label().isPresent()) mark(NotablePoint.Kind.LABEL, point, point.label().get());
    if (proofs.containsKey(point.gid()))
      mark(NotablePoint.Kind.PROOF, point, proofs.get(point.gid()));
    Instant lockEnd = locks.get(point.gid());
    if (lockEnd == null) return;
    locked.set(step);
    mark(NotablePoint.Kind.LOCK, point, "locked until " + lockEnd.truncatedTo(ChronoUnit.SECONDS));
  }

  private void mark(NotablePoint.Kind kind, Point point, String text) {
    Deque<NotablePoint> ofKind = marks.computeIfAbsent(kind, _ -> new ArrayDeque<>());
    ofKind.add(new NotablePoint(kind, point.gid(), point.time(), text));
    if (ofKind.size() <= Timeline.LISTED_MAX) return;
    ofKind.removeFirst();
    hasOmittedMarkers = true;
  }

  /** Notes which part of the period between two consecutive points is covered. */
  void addCoverageBetween(Point point, Point next, Duration maxGap) {
    if (point.timeRange().isPresent() || next.timeRange().isPresent()) {
      span.mark(uncovered, point.earliestPossibleTime(), next.latestPossibleTime());
    } else if (next.time().isAfter(point.unchangedUntil().plus(maxGap))) {
      addQuietPeriod(point);
      span.mark(uncovered, point.unchangedUntil(), next.time());
    } else {
      span.mark(covered, point.time(), next.time().plusNanos(1));
    }
  }

  /** Notes the period without writes that follows a point. */
  void addQuietPeriod(Point point) {
    if (point.timeRange().isEmpty()) span.mark(covered, point.time(), point.unchangedUntil());
  }

  List<Timeline.TimeSlot> steps(List<Timeline.Gap> gaps) {
    BitSet inGap = new BitSet();
    for (Timeline.Gap gap : gaps) span.mark(inGap, gap.from(), gap.to());
    List<Timeline.TimeSlot> steps = new ArrayList<>();
    for (int i = 0; i < counts.length; i++) {
      boolean isContinuous = covered.get(i) && !uncovered.get(i) && !inGap.get(i);
      if (counts[i] > 0 || isContinuous || inGap.get(i))
        steps.add(
            new Timeline.TimeSlot(
                i,
                counts[i],
                Optional.ofNullable(firsts[i]),
                Optional.ofNullable(lasts[i]),
                isContinuous,
                inGap.get(i),
                locked.get(i)));
    }
    return steps;
  }

  List<NotablePoint> marks() {
    return marks.values().stream()
        .flatMap(Deque::stream)
        .sorted(Comparator.comparingLong(NotablePoint::gid))
        .toList();
  }

  boolean hasOmittedMarkers() {
    return hasOmittedMarkers;
  }
}
