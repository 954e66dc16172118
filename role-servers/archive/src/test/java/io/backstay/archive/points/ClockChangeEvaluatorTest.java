package io.backstay.archive.points;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Point;
import io.backstay.model.Point.TimeRange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Which times can be trusted after a storage's clock was changed (rule M4). */
class ClockChangeEvaluatorTest {
  private static final Instant TEN = Instant.parse("2026-03-01T10:00:00Z");

  private final List<Point> points = new ArrayList<>();
  private final Map<Long, Duration> clocks = new HashMap<>();

  /** Adds points every 10 minutes, each quiet for 9 minutes. */
  private void advance(int fromMinute, int toMinute, int setMinutes) {
    for (int minute = fromMinute; minute < toMinute; minute += 10) {
      Instant time = TEN.plusSeconds(60L * (minute + setMinutes));
      long gid = points.size();
      points.add(
          new Point(
              gid,
              time,
              Optional.empty(),
              true,
              1,
              1,
              Point.ConsistencyProof.FROZEN,
              false,
              Optional.of(time.plusSeconds(540))));
      if (setMinutes != 0) clocks.put(gid, Duration.ofMinutes(setMinutes));
    }
  }

  /** The result must not depend on how the points are divided into blocks. */
  private List<Point> judged() {
    List<Point> oneByOne = judged(1);
    for (int blockSize : new int[] {2, 5, 1000}) assertThat(judged(blockSize)).isEqualTo(oneByOne);
    return oneByOne;
  }

  private List<Point> judged(int blockSize) {
    List<ClockChangeEvaluator.MonotonicSpan> blocks = new ArrayList<>();
    for (int from = 0, to = 1; to <= points.size(); to++) {
      boolean continues =
          to < points.size()
              && to - from < blockSize
              && clock(to).equals(clock(from))
              && !points.get(to).time().isBefore(points.get(to - 1).time());
      if (continues) continue;
      List<Point> some = points.subList(from, to);
      blocks.add(
          new ClockChangeEvaluator.MonotonicSpan(
              clock(from), some.getFirst().time(), some.getLast().time(), () -> some));
      from = to;
    }
    ClockChangeEvaluator times = new ClockChangeEvaluator(blocks);
    return IntStream.range(0, blocks.size())
        .mapToObj(times::resolve)
        .flatMap(List::stream)
        .toList();
  }

  private Duration clock(int index) {
    return clocks.getOrDefault(points.get(index).gid(), Duration.ZERO);
  }

  private Optional<TimeRange> timeRange(int minute) {
    return judged().get(minute / 10).timeRange();
  }

  private static Optional<TimeRange> between(int minute, int toMinute) {
    return Optional.of(
        new TimeRange(TEN.plusSeconds(60L * minute), TEN.plusSeconds(60L * toMinute)));
  }

  private boolean isSure(int point, int minute) {
    return judged().get(point / 10).matchesVolumeAt(TEN.plusSeconds(60L * minute));
  }

  @Test
  void aClockThatWasNeverChangedIsTrusted() {
    advance(0, 100, 0);
    assertThat(judged()).isEqualTo(points);
  }

  @Test
  void onlyTheAffectedPeriodIsUncertainAfterTheClockIsCorrected() {
    for (int minutes : List.of(300, -300, 5)) {
      points.clear();
      clocks.clear();
      advance(0, 100, 0);
      advance(100, 300, minutes);
      advance(300, 700, 0);
      assertThat(timeRange(90)).isEmpty();
      for (int minute = 100; minute < 300; minute += 10)
        assertThat(timeRange(minute))
            .isEqualTo(
                between(Math.min(minute, minute + minutes), Math.max(minute, minute + minutes)));
      assertThat(timeRange(300)).isEmpty();
      // A time that only the correct clock showed.
      assertThat(isSure(450, 455)).isTrue();
    }
  }

  @Test
  void aChangedClockIsTrustedAfterAnHourWithoutFurtherChanges() {
    advance(0, 100, 0);
    advance(100, 300, 45);
    assertThat(timeRange(20)).isEmpty();
    assertThat(timeRange(90)).isEqualTo(between(90, 135));
    assertThat(isSure(90, 95)).isFalse();
    assertThat(timeRange(100)).isEqualTo(between(100, 145));
    assertThat(isSure(100, 147)).isFalse();
    assertThat(timeRange(170)).isEmpty();
    assertThat(isSure(170, 216)).isTrue();
  }

  /** Old records, and volumes without a log, carry no information about clock changes. */
  @Test
  void timesThatGoBackwardsAreUncertainOnBothSides() {
    advance(0, 100, 0);
    advance(100, 200, -60);
    clocks.clear();
    assertThat(timeRange(30)).isEmpty();
    assertThat(timeRange(60)).isEqualTo(between(40, 60));
    assertThat(timeRange(100)).isEqualTo(between(40, 90));
    assertThat(timeRange(160)).isEmpty();
  }

  /**
   * The host booted with its clock a day ahead, and later with the correct time. Only the second
   * change is detected, and how long the host was off is unknown.
   */
  @Test
  void aPointIsNotQuietWhileLaterPointsWereBeingCreated() {
    advance(0, 100, 0);
    advance(100, 110, 1500);
    clocks.clear();
    points.set(9, quiet(points.get(9), points.get(10).time()));
    assertThat(isSure(90, 1000)).isTrue();
    advance(110, 900, 0);
    assertThat(timeRange(90)).isEmpty();
    assertThat(isSure(90, 90)).isTrue();
    assertThat(isSure(90, 95)).isFalse();
    assertThat(isSure(90, 1000)).isFalse();
  }

  private static Point quiet(Point point, Instant until) {
    return new Point(
        point.gid(),
        point.time(),
        point.label(),
        point.clean(),
        point.sizeBytes(),
        point.storedBytes(),
        point.proof(),
        point.explicit(),
        Optional.of(until));
  }
}
