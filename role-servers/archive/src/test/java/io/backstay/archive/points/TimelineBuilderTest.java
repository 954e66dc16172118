package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.VOLUME;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Hold;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.Timeline;
import io.backstay.model.Timeline.NotablePoint;
import io.backstay.model.Timeline.TimeSlot;
import io.backstay.model.Work;
import io.backstay.platform.Env;
import io.backstay.wire.Command;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A volume with daily points, then continuous backup with one outage (rule W8). */
class TimelineBuilderTest {
  private static final Instant NOW = Instant.parse("2027-01-12T12:00:00Z");
  private static final AgedVolume AGED = new AgedVolume(100, 1 << 20, NOW, 3);
  private static final long LAST_DAILY_GID = 36;

  private final HistoryFixture fixture = new HistoryFixture(() -> NOW);

  @BeforeEach
  void start() throws Exception {
    fixture.start();
    fixture.add(AGED.sizeBytes());
    AGED.writeTo(fixture.store, VOLUME, Env.system());
    fixture.reopen();
  }

  @AfterEach
  void stop() throws Exception {
    fixture.stop();
  }

  private Timeline timeline(Instant from, Instant to, int steps) throws IOException {
    return timeline(fixture.store.get(VOLUME), from, to, steps);
  }

  private Timeline timeline(ArchiveVolumeMetadata volume, Instant from, Instant to, int steps)
      throws IOException {
    return new TimelineBuilder("a0", fixture.points, NOW.plusSeconds(60))
        .build(
            volume,
            new Command.SummarizePoints(
                VOLUME,
                Optional.ofNullable(from),
                Optional.ofNullable(to),
                steps,
                Duration.ofSeconds(10)));
  }

  @Test
  void everyPointIsCountedInExactlyOneStep() throws Exception {
    for (int steps : new int[] {1, 7, Timeline.STEPS_MAX}) {
      Timeline all = timeline(null, null, steps);

      assertThat(all.steps().stream().mapToInt(TimeSlot::points).sum())
          .isEqualTo(100)
          .isEqualTo(all.points());
      assertThat(all.steps().getLast().index()).isLessThan(steps);
      assertThat(all.steps().getFirst().first()).contains(AGED.time(0)).isEqualTo(all.oldest());
    }
    assertThat(timeline(AGED.time(100), AGED.time(110), 1).steps())
        .extracting(TimeSlot::points, timeSlot -> timeSlot.last().orElseThrow())
        .containsExactly(tuple(10, AGED.time(109)));
  }

  @Test
  void thinnedPointsAreNeitherContinuousNorAGap() throws Exception {
    Timeline days = timeline(AGED.time(0), AGED.time(LAST_DAILY_GID), 72);

    assertThat(days.gaps()).isEmpty();
    assertThat(days.steps())
        .extracting(TimeSlot::index, TimeSlot::points, TimeSlot::continuous, TimeSlot::gap)
        .containsExactly(
            tuple(0, 1, false, false), tuple(24, 1, false, false), tuple(48, 1, false, false));
  }

  @Test
  void theMomentsBetweenTwoCutsAreContinuous() throws Exception {
    Timeline seconds = timeline(AGED.time(100).plusSeconds(1), AGED.time(100).plusSeconds(4), 30);

    assertThat(seconds.steps())
        .hasSize(30)
        .allMatch(timeSlot -> timeSlot.continuous() && timeSlot.points() == 0);
  }

  @Test
  void anInterruptedLogIsAGapAtEveryScale() throws Exception {
    Instant from = AGED.time(AGED.hashBackupGid());
    Instant to = AGED.time(AGED.hashBackupGid() + 11);
    var gap =
        new Timeline.Gap(
            from, to, "the log was interrupted; a hash backup resumed continuous backup");

    assertThat(timeline(null, null, 500).gaps()).containsExactly(gap);
    Timeline inside = timeline(from.plusSeconds(60), from.plusSeconds(70), 10);
    assertThat(inside.gaps()).containsExactly(gap);
    assertThat(inside.steps())
        .hasSize(10)
        .allMatch(timeSlot -> timeSlot.gap() && !timeSlot.continuous());
    assertThat(timeline(to, NOW, 10).steps())
        .hasSize(10)
        .allMatch(timeSlot -> !timeSlot.gap() && timeSlot.continuous());
  }

  @Test
  void aNewLogWithoutAPointIsAGapThatLastsUntilNow() throws Exception {
    LogSession next = new LogSession(3, new SessionUuid(42, 3), Optional.of(1000L), 0);
    assertThat(timeline(NOW, null, 10).gaps()).isEmpty();

    assertThat(timeline(fixture.store.get(VOLUME).withPendingSession(next), NOW, null, 10).gaps())
        .extracting(Timeline.Gap::from, Timeline.Gap::to)
        .containsExactly(tuple(NOW, NOW.plusSeconds(60)));
  }

  @Test
  void locksAndProofsAreMarkedAtTheirPoints() throws Exception {
    fixture.run("verify", new Work.Verify(24, 0));
    ArchiveVolumeMetadata locked =
        fixture.store.get(VOLUME).withHold(Hold.forRetentionLock(12, NOW.plusSeconds(3600)));

    Timeline all = timeline(locked, null, null, 500);

    assertThat(all.marks())
        .containsExactly(
            new NotablePoint(
                NotablePoint.Kind.LOCK, 12, AGED.time(12), "locked until 2027-01-12T13:00:00Z"),
            new NotablePoint(NotablePoint.Kind.PROOF, 24, AGED.time(24), "verified at " + NOW));
    assertThat(all.steps())
        .filteredOn(TimeSlot::locked)
        .extracting(TimeSlot::first)
        .containsExactly(Optional.of(AGED.time(12)));
  }

  @Test
  void onlyTheNewestLabelsAreListed() {
    TimelineAccumulator sum =
        new TimelineAccumulator(TimeSteps.of(NOW, NOW.plusSeconds(1), 1), Map.of(), Map.of());
    for (int gid = 0; gid <= Timeline.LISTED_MAX; gid++)
      sum.add(
          new Point(gid, NOW, Optional.of("l" + gid), true, 0, 0, Point.ConsistencyProof.FROZEN));

    assertThat(sum.marks())
        .hasSize(Timeline.LISTED_MAX)
        .startsWith(new NotablePoint(NotablePoint.Kind.LABEL, 1, NOW, "l1"));
    assertThat(sum.hasOmittedMarkers()).isTrue();
  }

  @Test
  void theOutlineShowsSinglePointsGapsAndContinuousBackup() throws Exception {
    Instant to = NOW.plus(Duration.ofMinutes(28));
    String outline =
        new TimelineBuilder("a0", fixture.points, to)
            .buildCoarseTimeline(
                fixture.store.get(VOLUME),
                new Command.OutlinePointCoverage(to.minus(Duration.ofHours(48)), to));

    assertThat(outline).isEqualTo(".".repeat(42) + "|" + ".".repeat(47) + "xxxxx=");
  }
}
