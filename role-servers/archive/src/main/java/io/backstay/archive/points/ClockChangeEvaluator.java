package io.backstay.archive.points;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.Point.TimeRange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Decides which times of a volume's points are certain. If a storage server's system clock is
 * changed, the server cannot tell which time is correct. The server therefore records the state of
 * the clock with each cut, and this class evaluates the times on demand:
 *
 * <pre>
 *   clock as   set by 1 h    back again
 *   it was    |             |
 *   ----------|~~~~~~~~~~~~~|------------   it was set back: only the time between is uncertain
 *   ------~~~~|~~~~~~-----------------      it was not: one hour before and after is uncertain
 * </pre>
 *
 * <p>An uncertain point's true time lies between the earliest and the latest time that these clock
 * settings give. If a point has an earlier time than its predecessor, both are uncertain.
 *
 * <p>Points are grouped in blocks. Evaluating a block reads no other blocks, except those near a
 * clock change.
 */
final class ClockChangeEvaluator {
  /** A clock that has not been changed for this long is considered correct. */
  static final Duration TRUSTED_AFTER = Duration.ofHours(1);

  /** Maximum number of clock changes to consider in each direction, in case there are very many. */
  private static final int CLOCK_PERIODS_MAX = 16;

  private final List<MonotonicSpan> blocks;
  private final List<ClockPeriod> clockPeriods = new ArrayList<>();
  private final List<List<ClockPeriod>> competingClocks = new ArrayList<>();
  private final int[] clockPeriodOf;

  /** For each block: the maximum lower time bound of all points before the block. */
  private final Instant[] before;

  /** For each block: the minimum upper time bound of all points in or after the block. */
  private final Instant[] certainFrom;

  /** For each block: the minimum lower time bound of all points in or after the block. */
  private final Instant[] possibleFrom;

  /**
   * Consecutive points with non-decreasing times and no clock change between them.
   *
   * @param clockOffset sum of all earlier clock changes
   * @param first time of the first point
   */
  record MonotonicSpan(
      Duration clockOffset, Instant first, Instant last, Supplier<List<Point>> points) {}

  /**
   * The points between two clock changes.
   *
   * @param clockOffset sum of all earlier clock changes
   * @param first time of the first point, according to a clock that is never adjusted
   */
  private record ClockPeriod(Duration clockOffset, Instant first, Instant last) {
    boolean hasClockOf(ClockPeriod other) {
      return clockOffset.minus(other.clockOffset).abs().compareTo(Cut.CLOCK_SET_MIN) < 0;
    }
  }

  /**
   * @param blocks sorted by gids
   */
  ClockChangeEvaluator(List<MonotonicSpan> blocks) {
    this.blocks = blocks;
    this.clockPeriodOf = new int[blocks.size()];
    this.before = new Instant[blocks.size() + 1];
    this.certainFrom = new Instant[blocks.size() + 1];
    this.possibleFrom = new Instant[blocks.size() + 1];
    findClockPeriods();
    findBounds();
  }

  /** The points of a block, with their time uncertainty. */
  List<Point> resolve(int block) {
    return inOrder(byClocks(block), before[block], certainFrom[block + 1]);
  }

  /** The number of blocks up to the last point that is certainly at or before this time. */
  int spansCertainlyUpTo(Instant time) {
    return BinarySearch.firstMatch(blocks.size(), block -> certainFrom[block].isAfter(time));
  }

  /** The number of blocks up to the last point that may be at or before this time. */
  int spansPossiblyUpTo(Instant time) {
    return BinarySearch.firstMatch(blocks.size(), block -> possibleFrom[block].isAfter(time));
  }

  // ---- evidence from the clocks

  private void findClockPeriods() {
    for (int i = 0; i < blocks.size(); i++) {
      MonotonicSpan monotonicSpan = blocks.get(i);
      ClockPeriod here =
          new ClockPeriod(
              monotonicSpan.clockOffset,
              monotonicSpan.first.minus(monotonicSpan.clockOffset),
              monotonicSpan.last.minus(monotonicSpan.clockOffset));
      boolean continues = !clockPeriods.isEmpty() && clockPeriods.getLast().hasClockOf(here);
      clockPeriods.add(
          continues
              ? new ClockPeriod(here.clockOffset, clockPeriods.removeLast().first, here.last)
              : here);
      clockPeriodOf[i] = clockPeriods.size() - 1;
    }
    for (int i = 0; i < clockPeriods.size(); i++) competingClocks.add(competingClocks(i));
  }

  private void findBounds() {
    before[0] = Instant.MIN;
    for (int i = 0; i < blocks.size(); i++) {
      before[i + 1] = before[i];
      certainFrom[i] = possibleFrom[i] = Instant.MAX;
      for (TimeRange times : extremes(i)) {
        before[i + 1] = later(before[i + 1], times.earliest());
        certainFrom[i] = earlier(certainFrom[i], times.latest());
        possibleFrom[i] = earlier(possibleFrom[i], times.earliest());
      }
    }
    certainFrom[blocks.size()] = possibleFrom[blocks.size()] = Instant.MAX;
    for (int i = blocks.size() - 1; i >= 0; i--) {
      certainFrom[i] = earlier(certainFrom[i], certainFrom[i + 1]);
      possibleFrom[i] = earlier(possibleFrom[i], possibleFrom[i + 1]);
    }
  }

  /** The time ranges of some of the block's points, always including the earliest and latest. */
  private List<TimeRange> extremes(int index) {
    MonotonicSpan monotonicSpan = blocks.get(index);
    int period = clockPeriodOf[index];
    ClockPeriod mine = clockPeriods.get(period);
    boolean isLast = index + 1 == blocks.size() || clockPeriodOf[index + 1] != period;
    Instant end = isLast ? monotonicSpan.last : blocks.get(index + 1).first;
    boolean isNearChange =
        period > 0
                && !monotonicSpan
                    .first
                    .minus(monotonicSpan.clockOffset)
                    .isAfter(mine.first.plus(TRUSTED_AFTER))
            || period + 1 < clockPeriods.size()
                && !end.minus(monotonicSpan.clockOffset).isBefore(mine.last.minus(TRUSTED_AFTER));
    if (isNearChange)
      return byClocks(index).stream()
          .map(point -> new TimeRange(point.earliestPossibleTime(), point.latestPossibleTime()))
          .toList();
    return Stream.of(monotonicSpan.first, monotonicSpan.last)
        .map(time ->
            widen(
                new TimeRange(time, time),
                time.minus(monotonicSpan.clockOffset),
                competingClocks.get(period)))
        .toList();
  }

  private List<Point> byClocks(int index) {
    MonotonicSpan monotonicSpan = blocks.get(index);
    List<Point> points = monotonicSpan.points.get();
    if (clockPeriods.size() == 1) return points;
    return points.stream()
        .map(point -> resolve(point, monotonicSpan.clockOffset, clockPeriodOf[index]))
        .toList();
  }

  /** Earlier clock settings that were later restored, and so may be correct for this stretch. */
  private List<ClockPeriod> competingClocks(int index) {
    return clockPeriods.subList(Math.max(0, index - CLOCK_PERIODS_MAX), index).stream()
        .filter(before -> !before.hasClockOf(clockPeriods.get(index)) && isBehind(index, before))
        .toList();
  }

  private boolean isBehind(int index, ClockPeriod clock) {
    int end = Math.min(clockPeriods.size(), index + 1 + CLOCK_PERIODS_MAX);
    return clockPeriods.subList(index + 1, end).stream().anyMatch(clock::hasClockOf);
  }

  private boolean isBefore(int index, ClockPeriod clock) {
    return clockPeriods.subList(Math.max(0, index - CLOCK_PERIODS_MAX), index).stream()
        .anyMatch(clock::hasClockOf);
  }

  private Point resolve(Point point, Duration set, int index) {
    ClockPeriod mine = clockPeriods.get(index);
    Instant steady = point.time().minus(set);
    Instant until = point.unchangedUntil().minus(set);
    List<ClockPeriod> possible = new ArrayList<>(competingClocks.get(index));
    if (index > 0 && !isBefore(index - 1, mine) && !steady.isAfter(mine.first.plus(TRUSTED_AFTER)))
      possible.add(clockPeriods.get(index - 1));
    if (index + 1 < clockPeriods.size()
        && !isBehind(index + 1, mine)
        && !until.isBefore(mine.last.minus(TRUSTED_AFTER)))
      possible.add(clockPeriods.get(index + 1));
    TimeRange times =
        widen(
            new TimeRange(point.earliestPossibleTime(), point.latestPossibleTime()),
            steady,
            possible);
    return with(point, times.earliest(), times.latest());
  }

  /** Widens a time range to include the times that other clocks show at this moment. */
  private static TimeRange widen(TimeRange times, Instant steady, List<ClockPeriod> clocks) {
    Instant earliest = times.earliest();
    Instant latest = times.latest();
    for (ClockPeriod other : clocks) {
      earliest = earlier(earliest, steady.plus(other.clockOffset));
      latest = later(latest, steady.plus(other.clockOffset));
    }
    return new TimeRange(earliest, latest);
  }

  private static Instant earlier(Instant time, Instant other) {
    return other.isBefore(time) ? other : time;
  }

  private static Instant later(Instant time, Instant other) {
    return other.isAfter(time) ? other : time;
  }

  // ---- evidence from the order of the points

  private static List<Point> inOrder(List<Point> points, Instant ofEarlier, Instant ofLater) {
    List<Point> resolved = new ArrayList<>(points);
    Instant before = ofEarlier;
    for (int i = 0; i < points.size(); i++) {
      Point point = points.get(i);
      if (isFall(before, point.latestPossibleTime()))
        resolved.set(i, with(point, point.earliestPossibleTime(), before));
      if (point.earliestPossibleTime().isAfter(before)) before = point.earliestPossibleTime();
    }
    Instant behind = ofLater;
    for (int i = points.size() - 1; i >= 0; i--) {
      Point point = points.get(i);
      if (isFall(point.earliestPossibleTime(), behind))
        resolved.set(i, with(resolved.get(i), behind, resolved.get(i).latestPossibleTime()));
      if (isFall(point.unchangedUntil(), behind)) resolved.set(i, notQuiet(resolved.get(i)));
      if (point.latestPossibleTime().isBefore(behind)) behind = point.latestPossibleTime();
    }
    return resolved;
  }

  private static boolean isFall(Instant from, Instant to) {
    return from.isAfter(to) && Duration.between(to, from).compareTo(Cut.CLOCK_SET_MIN) >= 0;
  }

  private static Point with(Point point, Instant earliest, Instant latest) {
    return point.withTimeBounds(
        point.quietUntil(),
        earliest.equals(latest) ? Optional.empty() : Optional.of(new TimeRange(earliest, latest)));
  }

  /**
   * Clears the point's write-free period. Called if that period extends past a later point, so that
   * either its end or that point's time is wrong.
   */
  private static Point notQuiet(Point point) {
    return point.withTimeBounds(Optional.empty(), point.timeRange());
  }
}
