package io.backstay.model;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Objects;

/**
 * The part of each day in which runs may start.
 *
 * @param to exclusive; refers to the next day if earlier than {@code from}
 */
public record DailyWindow(LocalTime from, LocalTime to, ZoneId zone) {
  public DailyWindow {
    Objects.requireNonNull(zone, "zone");
    if (from.equals(to))
      throw new IllegalArgumentException(
          "a window from %s to %s is empty: omit the window to allow the whole day"
              .formatted(from, to));
  }

  /** The window's length on a day without a clock change. */
  public Duration length() {
    Duration length = Duration.between(from, to);
    return length.isNegative() ? length.plusDays(1) : length;
  }

  public boolean contains(LocalTime time) {
    return from.isBefore(to)
        ? !time.isBefore(from) && time.isBefore(to)
        : !time.isBefore(from) || time.isBefore(to);
  }

  /**
   * The time at which the window's total open time, counted from {@code since}, reaches {@code
   * open}.
   */
  public Instant instantAfterOpenFor(Duration open, Instant since) {
    Duration left = open;
    for (LocalDate day = since.atZone(zone).toLocalDate().minusDays(1); ; day = day.plusDays(1)) {
      Instant begin = day.atTime(from).atZone(zone).toInstant();
      LocalDate last = from.isBefore(to) ? day : day.plusDays(1);
      Instant end = last.atTime(to).atZone(zone).toInstant();
      if (begin.isBefore(since)) begin = since;
      if (!begin.isBefore(end)) continue;
      Duration here = Duration.between(begin, end);
      if (here.compareTo(left) >= 0) return begin.plus(left);
      left = left.minus(here);
    }
  }

  @Override
  public String toString() {
    return "%s-%s".formatted(from, to);
  }
}
