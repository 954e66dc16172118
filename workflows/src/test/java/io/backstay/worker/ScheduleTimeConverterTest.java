package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.DailyWindow;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The period in which an empty Temporal server makes up a round (rule C2). */
class ScheduleTimeConverterTest {
  private static final ScheduleRecord HOURLY =
      schedule(new Recurrence.Every(Duration.ofHours(1)), Instant.EPOCH);

  private static ScheduleRecord schedule(Recurrence recurrence, Instant since) {
    return new ScheduleRecord("s", 1, "*", "FullBackup", Map.of(), recurrence, false, since);
  }

  private static Optional<Instant> missedFrom(
      ScheduleRecord schedule, Optional<Instant> began, Instant now) {
    return ScheduleTimeConverter.missedPeriod(schedule, began, now)
        .map(ScheduleTimeConverter.BackfillPeriod::from);
  }

  private static Instant at(String time) {
    return Instant.parse("2026-12-22T" + time + "Z");
  }

  @Test
  void thePeriodBeginsAfterTheSpreadOfTheLastRound() {
    assertThat(missedFrom(HOURLY, Optional.of(at("12:00:05")), at("12:40:00")))
        .contains(at("12:00:35"));
  }

  @Test
  void aRoundThatHasJustStartedIsNotMadeUp() {
    assertThat(missedFrom(HOURLY, Optional.of(at("12:00:05")), at("12:00:20"))).isEmpty();
  }

  @Test
  void thePeriodIsNeverLongerThanOneInterval() {
    assertThat(missedFrom(HOURLY, Optional.of(at("03:00:05")), at("12:40:00")))
        .contains(at("11:40:00"));
    assertThat(missedFrom(HOURLY, Optional.empty(), at("12:40:00"))).contains(at("11:40:00"));
  }

  @Test
  void aPausedScheduleMissesNothing() {
    ScheduleRecord paused = HOURLY.withPaused(true, at("10:00:00"));
    assertThat(missedFrom(paused, Optional.empty(), at("12:40:00"))).isEmpty();
  }

  @Test
  void roundsBeforeAScheduleWasAddedOrResumedAreNotMissed() {
    ScheduleRecord resumed = HOURLY.withPaused(false, at("12:10:00"));
    Optional<Instant> began = Optional.of(at("03:00:05"));
    assertThat(missedFrom(resumed, began, at("12:10:01"))).isEmpty();
    assertThat(missedFrom(resumed, began, at("12:40:00"))).contains(at("12:10:00"));
  }

  @Test
  void aRoundIsMadeUpOnlyWithinItsWindow() {
    var window = new DailyWindow(LocalTime.of(1, 0), LocalTime.of(6, 0), ZoneOffset.UTC);
    ScheduleRecord nightly =
        schedule(
            new Recurrence.Daily(LocalTime.of(2, 0), ZoneOffset.UTC, Optional.of(window)),
            Instant.EPOCH);
    assertThat(missedFrom(nightly, Optional.empty(), at("05:59:00")).orElseThrow())
        .isBefore(at("02:00:00"));
    assertThat(missedFrom(nightly, Optional.empty(), at("06:01:00")).orElseThrow())
        .isAfter(at("02:00:30"));
  }

  @Test
  void aRoundThatIsDueButStillDelayedByTheSpreadIsMadeUp() {
    assertThat(
            ScheduleTimeConverter.missedPeriod(HOURLY, Optional.of(at("03:00:05")), at("12:00:10")))
        .contains(new ScheduleTimeConverter.BackfillPeriod(at("11:00:30"), at("12:00:30")));
    ScheduleRecord noon =
        schedule(new Recurrence.Daily(LocalTime.NOON, ZoneOffset.UTC), at("11:59:35"));
    assertThat(ScheduleTimeConverter.missedPeriod(noon, Optional.empty(), at("12:00:10")))
        .contains(new ScheduleTimeConverter.BackfillPeriod(at("11:59:35"), at("12:00:30")));
  }

  @Test
  void aRoundAtIntervalsIsMadeUpWhileTheWindowIsOpen() {
    var window = new DailyWindow(LocalTime.of(1, 0), LocalTime.of(5, 30), ZoneOffset.UTC);
    ScheduleRecord hourly =
        schedule(new Recurrence.Every(Duration.ofHours(1), Optional.of(window)), Instant.EPOCH);
    assertThat(missedFrom(hourly, Optional.empty(), at("05:20:00"))).contains(at("04:20:00"));
    assertThat(missedFrom(hourly, Optional.empty(), at("05:40:00"))).contains(at("05:39:30"));
  }

  @Test
  void aRoundThatBecomesDueWhileTheScheduleIsCreatedIsMadeUp() {
    assertThat(ScheduleTimeConverter.backfillPeriod(HOURLY, at("11:59:57"), at("12:00:04")))
        .contains(new ScheduleTimeConverter.BackfillPeriod(at("11:59:59.999"), at("12:00:30")));
    assertThat(ScheduleTimeConverter.backfillPeriod(HOURLY, at("12:00:00"), at("12:00:04")))
        .isEmpty();
  }
}
