package io.backstay.archive.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.Point;
import io.backstay.model.PointBuilder;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;

/** The points that are kept (rule T4), and those that are kept under any policy (rule T2). */
class RetentionEvaluatorTest {
  private static final ZoneId BERLIN = ZoneId.of("Europe/Berlin");
  private static final Instant BEGIN = Instant.parse("2026-01-01T00:00:00Z");

  private static Point point(long gid, Instant time, Optional<String> label) {
    return new Point(
        gid,
        time,
        label,
        true,
        1 << 20,
        0,
        Point.ConsistencyProof.FROZEN,
        label.isPresent(),
        Optional.empty());
  }

  private static List<Point> every(Duration between, int many) {
    List<Point> points = new ArrayList<>();
    for (int i = 0; i < many; i++)
      points.add(point(i, BEGIN.plus(between.multipliedBy(i)), Optional.empty()));
    return points;
  }

  private static RetentionPolicy policy(int last, int hourly, int daily, int yearly) {
    return new RetentionPolicy(last, Duration.ZERO, hourly, daily, 0, 0, yearly, BERLIN);
  }

  private static List<PointRemovalDecision> decide(
      RetentionPolicy policy, List<Point> points, LongPredicate held) {
    return points.stream().map(new RetentionEvaluator(policy, points, held)::decide).toList();
  }

  private static List<Long> retainedGids(RetentionPolicy policy, List<Point> points) {
    return decide(policy, points, _ -> false).stream()
        .filter(PointRemovalDecision::isRetained)
        .map(PointRemovalDecision::gid)
        .toList();
  }

  @Test
  void theLatestPointsAndTheFirstOfEachOfSevenDaysAreRetained() {
    List<Point> points = every(Duration.ofHours(6), 4 * 30);
    List<Long> kept = retainedGids(policy(3, 0, 0, 0), points);
    assertThat(kept).contains(117L, 118L, 119L).hasSize(10);
  }

  /** Points do not age because of a wrong clock, or because backups have stopped. */
  @Test
  void agesCountFromTheNewestPoint() {
    List<Point> points = every(Duration.ofMinutes(1), 60);
    RetentionPolicy within = new RetentionPolicy(0, Duration.ofMinutes(10), 0, 0, 0, 0, 0, BERLIN);
    assertThat(retainedGids(within, points)).hasSize(12).contains(49L, 59L).doesNotContain(48L);
  }

  /**
   * The clocks change at 03:00: the hour starting at 02:00 occurs twice, and counts as two hours.
   */
  @Test
  void aRepeatedHourCountsAsTwoHours() {
    Instant before = Instant.parse("2026-10-25T00:10:00Z");
    List<Point> points = new ArrayList<>();
    for (int i = 0; i < 8; i++)
      points.add(point(i, before.plus(Duration.ofMinutes(20L * i)), Optional.empty()));
    List<PointRemovalDecision> dispositions = decide(policy(0, 9, 0, 0), points, _ -> false);
    assertThat(dispositions)
        .filteredOn(disposition -> disposition.reasons().contains("the newest point of its hour"))
        .extracting(PointRemovalDecision::gid)
        .containsExactly(2L, 5L, 7L);
  }

  @Test
  void theOldestPointIsRetainedUntilEnoughYearsAreCovered() {
    List<Point> points = every(Duration.ofDays(30), 40);
    assertThat(retainedGids(policy(1, 0, 0, 5), points)).contains(0L);
    assertThat(retainedGids(policy(1, 0, 0, 3), points)).doesNotContain(0L);
  }

  @Test
  void labelledAndHeldPointsAreRetained() {
    List<Point> points = new ArrayList<>(every(Duration.ofDays(1), 30));
    points.set(3, point(3, points.get(3).time(), Optional.of("before-upgrade")));
    List<PointRemovalDecision> dispositions = decide(policy(1, 0, 0, 0), points, gid -> gid == 5);
    assertThat(dispositions.get(3).reasons()).containsExactly("snapshot 'before-upgrade'");
    assertThat(dispositions.get(5).reasons()).containsExactly("held");
    assertThat(dispositions.get(4).isRetained()).isFalse();
  }

  /** Rule T1: until the day is over, its newest point is replaced by the next one. */
  @Test
  void aLockCoversLabelledPointsAndTheNewestPointOfEachPastDay() {
    List<Point> points = new ArrayList<>(every(Duration.ofHours(12), 8));
    points.set(1, point(1, points.get(1).time(), Optional.of("before-upgrade")));
    List<Long> daily =
        decide(policy(0, 0, 3, 0), points, _ -> false).stream()
            .filter(disposition -> disposition.reasons().contains("the newest point of its day"))
            .map(PointRemovalDecision::gid)
            .toList();
    assertThat(RetentionEvaluator.lockedPoints(policy(0, 0, 3, 0), points))
        .extracting(Point::gid)
        .containsExactlyInAnyOrder(1L, daily.get(0), daily.get(1));
  }

  /** After a mistake, ten new cuts in a minute do not replace all good points. */
  @Test
  void manyNewPointsDoNotPushOutAGoodOne() {
    List<Point> points = new ArrayList<>(every(Duration.ofDays(1), 10));
    for (int i = 0; i < 100; i++)
      points.add(point(100 + i, points.get(9).time().plusSeconds(60L + i), Optional.empty()));
    assertThat(retainedGids(policy(10, 0, 0, 0), points)).contains(3L, 4L, 5L, 6L, 7L, 8L, 9L);
  }

  @Test
  void aBackupOfAContinuousVmRepresentsItsPeriodAndIsLockedOnlyWhenThatHasEnded() {
    List<Point> points =
        every(Duration.ofMinutes(5), 36).stream()
            .map(point ->
                point.gid() % 12 == 4
                    ? point
                    : PointBuilder.builder(point).proof(Point.ConsistencyProof.CONTINUOUS).build())
            .toList();

    assertThat(retainedGids(policy(0, 3, 0, 0), points)).containsExactly(0L, 4L, 16L, 28L, 35L);
    assertThat(RetentionEvaluator.lockedPoints(policy(0, 3, 0, 0), points))
        .extracting(Point::gid)
        .containsExactly(4L, 16L);
  }
}
