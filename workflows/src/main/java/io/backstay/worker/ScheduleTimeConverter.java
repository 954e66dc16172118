package io.backstay.worker;

import com.google.protobuf.util.Durations;
import io.backstay.model.DailyWindow;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.policy.DstTransition;
import io.temporal.api.schedule.v1.IntervalSpec;
import io.temporal.api.schedule.v1.Range;
import io.temporal.api.schedule.v1.ScheduleSpec;
import io.temporal.api.schedule.v1.StructuredCalendarSpec;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/** Converts the times of a schedule to Temporal's format. */
final class ScheduleTimeConverter {
  /** A missed run is started late if the outage was shorter than this. */
  private static final Duration CATCH_UP_WINDOW = Duration.ofDays(7);

  /** Runs that are due at the same time are spread over this period. */
  private static final Duration SPREAD_MAX = Duration.ofSeconds(30);

  /** Temporal is told this many years in advance about clock changes that skip a run. */
  private static final int YEARS = 12;

  private static final Duration A_YEAR = Duration.ofDays(365);
  private static final int SPREAD_DIVISOR = 10;
  private static final int MINUTES = 60;
  private static final int DAY = 24 * MINUTES;

  private ScheduleTimeConverter() {}

  /**
   * Uses exactly the form that Temporal later returns, so that the two can be compared.
   *
   * @param since time at which the schedule was created
   */
  static ScheduleSpec toSpec(Recurrence recurrence, Instant since) {
    ScheduleSpec.Builder spec = ScheduleSpec.newBuilder().setJitter(duration(spread(recurrence)));
    switch (recurrence) {
      case Recurrence.Every(Duration interval, Optional<DailyWindow> window) -> {
        spec.addInterval(
            IntervalSpec.newBuilder()
                .setInterval(duration(interval))
                .setPhase(duration(Duration.ZERO)));
        window.ifPresent(dailyWindow ->
            spec.addAllExcludeStructuredCalendar(outside(dailyWindow))
                .setTimezoneName(dailyWindow.zone().getId()));
      }
      case Recurrence.Daily(LocalTime at, ZoneId zone, _) -> {
        spec.addStructuredCalendar(minutes(at.getHour(), at.getMinute(), at.getMinute(), 0))
            .setTimezoneName(zone.getId());
        for (DstTransition change :
            DstTransition.findAffectingTimeOfDay(
                at, zone, since.minus(A_YEAR), A_YEAR.multipliedBy(YEARS)))
          change.instead().ifPresent(time -> spec.addStructuredCalendar(once(change.day(), time)));
      }
    }
    return spec.build();
  }

  private static com.google.protobuf.Duration duration(Duration duration) {
    return Durations.fromMillis(duration.toMillis());
  }

  private static Duration spread(Recurrence recurrence) {
    Duration part = recurrence.interval().dividedBy(SPREAD_DIVISOR);
    return part.compareTo(SPREAD_MAX) < 0 ? part : SPREAD_MAX;
  }

  /** How late a missed run may still start; never after the end of the window. */
  static Duration catchUpWindow(Recurrence recurrence) {
    if (recurrence.window().isEmpty()) return CATCH_UP_WINDOW;
    return recurrence instanceof Recurrence.Daily daily
        ? new DailyWindow(daily.at(), daily.window().get().to(), daily.zone())
            .length()
            .minus(SPREAD_MAX)
        : SPREAD_MAX; // The next run comes soon.
  }

  /** A period in which Temporal starts the rounds that were due. */
  record BackfillPeriod(Instant from, Instant to) {}

  /**
   * The period in which an empty Temporal server must make up a round. It is at most one interval
   * long, so one round replaces all that were missed.
   *
   * @param began when the schedule last started a round
   * @return empty if nothing can have been missed
   */
  static Optional<BackfillPeriod> missedPeriod(
      ScheduleRecord schedule, Optional<Instant> began, Instant now) {
    Recurrence recurrence = schedule.when();
    // Another Temporal server would have started the same round at another moment of the spread.
    Instant covered = began.orElse(Instant.EPOCH).plus(spread(recurrence));
    boolean isNew = now.isBefore(schedule.since().plus(spread(recurrence)));
    if (schedule.paused() || isNew || !covered.isBefore(now)) return Optional.empty();

    // A new schedule skips a round that is already due, even if the spread has delayed its start.
    Instant to = Collections.max(List.of(now, lastDue(recurrence, now).plus(spread(recurrence))));
    boolean isOpen =
        recurrence instanceof Recurrence.Every(_, Optional<DailyWindow> window)
            && window
                .filter(dailyWindow ->
                    dailyWindow.contains(LocalTime.ofInstant(now, dailyWindow.zone())))
                .isPresent();
    Instant from =
        Collections.max(
            List.of(
                covered,
                schedule.since(),
                to.minus(recurrence.interval()),
                now.minus(isOpen ? CATCH_UP_WINDOW : catchUpWindow(recurrence))));
    return Optional.of(new BackfillPeriod(from, to));
  }

  /**
   * The period that Temporal must backfill to start the schedule's latest run that was due after
   * {@code from} and up to {@code to}. Empty if no run was due, or if the schedule is paused.
   */
  static Optional<BackfillPeriod> backfillPeriod(
      ScheduleRecord schedule, Instant from, Instant to) {
    Instant due = lastDue(schedule.when(), to);
    return schedule.paused() || !due.isAfter(from)
        ? Optional.empty()
        : Optional.of(new BackfillPeriod(due.minusMillis(1), due.plus(spread(schedule.when()))));
  }

  /** The latest time, up to now, at which a round was due. Ignores the window and the spread. */
  private static Instant lastDue(Recurrence recurrence, Instant now) {
    return switch (recurrence) {
      case Recurrence.Every(Duration interval, _) ->
          now.minusMillis(now.toEpochMilli() % interval.toMillis()).truncatedTo(ChronoUnit.MILLIS);
      case Recurrence.Daily(LocalTime at, ZoneId zone, _) -> {
        ZonedDateTime today = now.atZone(zone).with(at);
        yield (today.toInstant().isAfter(now) ? today.minusDays(1) : today).toInstant();
      }
    };
  }

  private static List<StructuredCalendarSpec> outside(DailyWindow window) {
    int end = minute(window.to());
    int begin = minute(window.from());
    List<StructuredCalendarSpec> outside = new ArrayList<>();
    if (end < begin) add(outside, end, begin);
    else {
      add(outside, end, DAY);
      add(outside, 0, begin);
    }
    return outside;
  }

  private static int minute(LocalTime time) {
    return time.getHour() * MINUTES + time.getMinute();
  }

  /**
   * Adds the range between two minutes of the day. Needs one calendar per hour, because a calendar
   * applies its minutes to all of its hours.
   */
  private static void add(List<StructuredCalendarSpec> to, int begin, int end) {
    for (int at = begin; at < end; at = (at / MINUTES + 1) * MINUTES) {
      int last = Math.min((at / MINUTES + 1) * MINUTES, end) - 1;
      to.add(minutes(at / MINUTES, at % MINUTES, last % MINUTES, MINUTES - 1).build());
    }
  }

  private static StructuredCalendarSpec.Builder minutes(
      int hour, int first, int last, int lastSecond) {
    return StructuredCalendarSpec.newBuilder()
        .addSecond(range(0, lastSecond))
        .addMinute(range(first, last))
        .addHour(range(hour, hour))
        .addDayOfMonth(range(1, 31))
        .addMonth(range(1, 12))
        .addDayOfWeek(range(0, 6));
  }

  private static StructuredCalendarSpec once(LocalDate day, LocalTime at) {
    return minutes(at.getHour(), at.getMinute(), at.getMinute(), 0)
        .setDayOfMonth(0, range(day.getDayOfMonth(), day.getDayOfMonth()))
        .setMonth(0, range(day.getMonthValue(), day.getMonthValue()))
        .addYear(range(day.getYear(), day.getYear()))
        .build();
  }

  private static Range range(int first, int last) {
    return Range.newBuilder().setStart(first).setEnd(last).setStep(1).build();
  }
}
