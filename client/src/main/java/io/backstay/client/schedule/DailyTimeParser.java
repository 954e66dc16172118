package io.backstay.client.schedule;

import io.backstay.model.DailyWindow;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.policy.DstTransition;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Optional;

/**
 * The time of day of a daily event. This time may be skipped or occur twice when daylight saving
 * starts or ends.
 */
public final class DailyTimeParser {
  private static final Duration A_YEAR = Duration.ofDays(366);

  private static final DateTimeFormatter TO_THE_MINUTE = DateTimeFormatter.ofPattern("HH:mm");

  private DailyTimeParser() {}

  /**
   * @param at time such as "02:30"
   * @param zone time zone such as "Europe/Berlin"; null for this host's zone
   * @param window times such as "22:00-06:00"; null for all day
   */
  public static Recurrence.Daily parse(String at, String zone, String window) {
    return new Recurrence.Daily(parseTime("--at", at), parseZone(zone), parseWindow(window, zone));
  }

  public static Optional<DailyWindow> parseWindow(String window, String zone) {
    if (window == null) return Optional.empty();
    String[] ends = window.split("-", 2);
    if (ends.length != 2)
      throw new IllegalArgumentException(
          "--window must be a time range such as 22:00-06:00; got '%s'".formatted(window));
    return Optional.of(
        new DailyWindow(
            parseTime("--window", ends[0]), parseTime("--window", ends[1]), parseZone(zone)));
  }

  /**
   * @param option its name, for the error message
   */
  public static LocalTime parseTime(String option, String text) {
    try {
      return LocalTime.parse(text, TO_THE_MINUTE);
    } catch (DateTimeParseException e) {
      throw new IllegalArgumentException(
          "%s expects a time of day such as 02:30; got '%s'".formatted(option, text), e);
    }
  }

  /** Describes how the next clock change affects this time of day; empty if none does. */
  public static Optional<String> daylightSavingWarning(Recurrence.Daily daily, Instant now) {
    return DstTransition.findAffectingTimeOfDay(daily.at(), daily.zone(), now, A_YEAR).stream()
        .findFirst()
        .map(change ->
            "on %s, clocks in %s %s %s: the run starts %s"
                .formatted(
                    change.day(),
                    daily.zone(),
                    change.instead().isPresent() ? "skip" : "repeat",
                    daily.at(),
                    change
                        .instead()
                        .map(time -> "at %s on that day".formatted(time))
                        .orElse("only once, at the second occurrence of " + daily.at())));
  }

  public static ZoneId parseZone(String zone) {
    if (zone == null) return ZoneId.systemDefault();
    try {
      return ZoneId.of(zone);
    } catch (DateTimeException e) {
      throw new IllegalArgumentException(
          "'%s' is not a time zone: use a name such as Europe/Berlin or UTC".formatted(zone), e);
    }
  }

  /** Returns null for null. */
  public static String normaliseZone(String zone) {
    return zone == null ? null : parseZone(zone).getId();
  }
}
