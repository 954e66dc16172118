package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.Point;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.policy.PointFinder.Query;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which point a restore uses (rule M4). */
class PointFinderTest {
  private static final Instant T0 = Instant.parse("2026-11-21T08:00:00Z");

  private static final List<Point> POINTS =
      List.of(
          point(3, 0, "before-upgrade", true),
          point(5, 3600, null, true),
          point(6, 3600, "before-upgrade", true),
          point(7, 7200, null, false));

  private static final Duration MAX_GAP = Duration.ofSeconds(10);

  private static Point point(long gid, long seconds, String label, boolean clean) {
    return new Point(
        gid,
        T0.plusSeconds(seconds),
        Optional.ofNullable(label),
        clean,
        1 << 20,
        1 << 20,
        Point.ConsistencyProof.FROZEN);
  }

  private static long gid(Query query) throws BackstayException {
    return PointFinder.choose("vol0", POINTS, query).point().gid();
  }

  private static Query at(long seconds, Duration maxGap) {
    return new Query.ByTime(T0.plusSeconds(seconds), maxGap);
  }

  private static ErrorInfo error(List<Point> points, Query query) {
    try {
      throw new AssertionError("taken: " + PointFinder.choose("vol0", points, query));
    } catch (BackstayException e) {
      assertThat(e.error().code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
      return e.error();
    }
  }

  @Test
  void theNewestPointMeansTheNewestCleanOne() throws Exception {
    assertThat(gid(new Query.Newest())).isEqualTo(6);
  }

  @Test
  void aGidMatchesExactlyOrItsNeighboursAreNamed() throws Exception {
    assertThat(gid(new Query.ByGid(3))).isEqualTo(3);
    assertThat(error(POINTS, new Query.ByGid(4)).found())
        .isEqualTo("before: gid 3 at 2026-11-21T08:00:00Z; after: gid 5 at 2026-11-21T09:00:00Z");
    assertThat(error(POINTS, new Query.ByGid(7)).found())
        .isEqualTo("before: gid 6 at 2026-11-21T09:00:00Z; after: none");
  }

  @Test
  void aLabelMeansTheNewestPointThatHasIt() throws Exception {
    assertThat(gid(new Query.ByLabel("before-upgrade"))).isEqualTo(6);
    error(POINTS, new Query.ByLabel("nightly"));
  }

  @Test
  void aTimeSelectsTheNewestEarlierPointWithinTheGap() throws Exception {
    assertThat(gid(at(0, Duration.ZERO))).isEqualTo(3);
    assertThat(gid(at(3600, MAX_GAP))).isEqualTo(6);
    assertThat(gid(at(3610, MAX_GAP))).isEqualTo(6);
    assertThat(gid(at(3599, Duration.ofHours(1)))).isEqualTo(3);
    error(POINTS, at(3611, MAX_GAP));
    assertThat(error(POINTS, at(3599, MAX_GAP)).found())
        .isEqualTo("before: gid 3 at 2026-11-21T08:00:00Z; after: gid 5 at 2026-11-21T09:00:00Z");
  }

  /** A cut after which nothing was written until {@code quietUntil} seconds. */
  private static Point cut(long gid, long seconds, long quietUntil) {
    return new Point(
        gid,
        T0.plusSeconds(seconds),
        Optional.empty(),
        true,
        1 << 20,
        1 << 20,
        Point.ConsistencyProof.FROZEN,
        false,
        Optional.of(T0.plusSeconds(quietUntil)));
  }

  private static final List<Point> CUTS =
      List.of(cut(1, 0, 100), cut(2, 200, 205), cut(3, 300, 300));

  /**
   * Rule M4: with evidence, a gap may have any length; without evidence, only a short one is
   * allowed.
   */
  @Test
  void aPointIsValidUntilTheNextWrite() throws Exception {
    ChosenPoint quiet = PointFinder.choose("vol0", CUTS, at(100, MAX_GAP));
    assertThat(quiet.description())
        .isEqualTo(
            "gid 1 at 2026-11-21T08:00:00Z, 1m40s before 2026-11-21T08:01:40Z, with no writes in between");
    assertThat(quiet.gap().orElseThrow().evidence())
        .isEqualTo(ChosenPoint.StillValidReason.NOTHING_WRITTEN);
    assertThat(error(CUTS, at(111, MAX_GAP)).found())
        .isEqualTo("before: gid 1 at 2026-11-21T08:00:00Z; after: gid 2 at 2026-11-21T08:03:20Z");
    ChosenPoint near = PointFinder.choose("vol0", CUTS, at(206, MAX_GAP));
    assertThat(near.description())
        .isEqualTo("gid 2 at 2026-11-21T08:03:20Z, 6s before 2026-11-21T08:03:26Z");
    assertThat(near.gap().orElseThrow().evidence())
        .isEqualTo(ChosenPoint.StillValidReason.WITHIN_MAX_GAP);
    assertThat(PointFinder.choose("vol0", CUTS, at(300, Duration.ZERO)).point().gid()).isEqualTo(3);
  }

  /** Rule M4: an idle volume is written to just before the requested time. */
  @Test
  void theGapLimitStartsAtTheFirstWriteAfterThePoint() throws Exception {
    ChosenPoint chosen = PointFinder.choose("vol0", CUTS, at(110, MAX_GAP));

    assertThat(chosen.point().gid()).isEqualTo(1);
    assertThat(chosen.gap().orElseThrow().evidence())
        .isEqualTo(ChosenPoint.StillValidReason.WITHIN_MAX_GAP);
  }

  /** A cut with an uncertain clock time, and no writes for two seconds. */
  private static Point doubtful(long gid, long seconds, long earliest, long latest) {
    return new Point(
        gid,
        T0.plusSeconds(seconds),
        Optional.empty(),
        true,
        1 << 20,
        1 << 20,
        Point.ConsistencyProof.FROZEN,
        false,
        Optional.of(T0.plusSeconds(seconds + 2)),
        Optional.of(new Point.TimeRange(T0.plusSeconds(earliest), T0.plusSeconds(latest))),
        Optional.empty());
  }

  /** Rule M4: the clock was one hour fast from second 200 to 400. */
  @Test
  void anAmbiguousTimeIsRefusedWithTheCandidates() throws Exception {
    List<Point> points =
        List.of(
            cut(0, -50, -40),
            cut(1, 0, 100),
            doubtful(2, 3800, 200, 3800),
            doubtful(3, 3900, 300, 3900),
            cut(4, 400, 500),
            cut(5, 3850, 3860));
    ErrorInfo refused = error(points, at(310, MAX_GAP));
    assertThat(refused.message())
        .isEqualTo(
            "the state of vol0 at 2026-11-21T08:05:10Z is uncertain: the storage server's clock was changed around that time");
    assertThat(refused.found())
        .isEqualTo(
            "gid 1 at 2026-11-21T08:00:00Z or gid 2 at 2026-11-21T09:03:20Z or gid 3 at 2026-11-21T09:05:00Z");
    assertThat(refused.next())
        .isEqualTo(
            "use 'backstay export open vol0 --gid 1' or 'backstay export open vol0 --gid 2' or 'backstay export open vol0 --gid 3' to check which point you want, then specify --gid instead of --at");
    assertThat(PointFinder.choose("vol0", points, at(50, MAX_GAP)).point().gid()).isEqualTo(1);
    ChosenPoint later = PointFinder.choose("vol0", points, at(3855, MAX_GAP));
    assertThat(later.point().gid()).isEqualTo(5);
    assertThat(later.gap().orElseThrow().evidence())
        .isEqualTo(ChosenPoint.StillValidReason.NOTHING_WRITTEN);
    assertThat(error(points, at(3801, MAX_GAP)).found()).contains("before: gid 4");
    List<Point> many = new ArrayList<>(points.subList(0, 2));
    for (int i = 2; i < 9; i++) many.add(doubtful(i, 3800 + i, 200 + i, 3800 + i));
    assertThat(error(many, at(310, MAX_GAP)).found())
        .isEqualTo(
            "gid 1 at 2026-11-21T08:00:00Z or gid 8 at 2026-11-21T09:03:28Z, or one of the 6 points in between");
  }

  /** Rule M4: the gap that is allowed without evidence. */
  @Test
  void theDefaultGapIsTwiceTheCutInterval() {
    assertThat(PointFinder.defaultMaxGap(record(Optional.empty())))
        .isEqualTo(Duration.ofSeconds(10));
    WriteLogConfig log = new WriteLogConfig("/l", 1 << 30, 1 << 26, LogFullPolicy.OVERFLOW, 60);
    assertThat(PointFinder.defaultMaxGap(record(Optional.of(log))))
        .isEqualTo(Duration.ofMinutes(2));
  }

  private static VolumeRecord record(Optional<WriteLogConfig> log) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(log.isPresent() ? VolumeKind.LOGGED : VolumeKind.PLAIN)
        .sizeBytes(4096)
        .device("/dev/x")
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .log(log)
        .build();
  }

  @Test
  void aTimeBeforeTheFirstPointIsNeverReachable() {
    assertThat(error(POINTS, at(-1, Duration.ofDays(365))).next())
        .as("no gap helps there")
        .contains("--gid 3")
        .doesNotContain("--max-gap");
  }

  @Test
  void aTimeAfterTheNewestPointSuggestsOmittingTheTime() {
    assertThat(error(POINTS, at(7200, MAX_GAP)).next()).startsWith("omit --at").contains("6");
    assertThat(error(POINTS, at(1800, MAX_GAP)).next()).doesNotContain("omit");
  }

  @Test
  void aVolumeWithoutAPointSaysHowToCreateOne() {
    assertThat(error(List.of(), new Query.Newest()).next())
        .isEqualTo("backstay backup full vol0 creates the first one");
    error(List.of(point(7, 0, null, false)), new Query.Newest());
  }

  @Test
  void anUnknownLabelIsRefusedWithTheExistingLabels() {
    List<Point> labelled =
        List.of(point(1, 0, "old", true), point(2, 10, null, true), point(3, 20, "new", true));
    ErrorInfo refused = error(labelled, new Query.ByLabel("newer"));
    assertThat(refused.found()).isEqualTo("'new' is gid 3, 'old' is gid 1");
    assertThat(error(List.of(point(2, 10, null, true)), new Query.ByLabel("x")).found())
        .isEqualTo("no labelled points");
  }

  @Test
  void theDefaultGapOfAVmGrowsWithItsCutInterval() {
    var definition =
        VolumeRecord.builder()
            .version(1)
            .volume("web-definition")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(512)
            .device("/dev/x")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0");

    assertThat(PointFinder.defaultMaxGap(definition.captureSeconds(Optional.of(30)).build()))
        .hasSeconds(60);
    assertThat(PointFinder.defaultMaxGap(definition.captureSeconds(Optional.of(2)).build()))
        .hasSeconds(10);
  }
}
