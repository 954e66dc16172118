package io.backstay.policy;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.zone.ZoneOffsetTransition;
import java.time.zone.ZoneRules;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A day on which a clock change skips or repeats a given time of day. A daily run scheduled for
 * that time still starts exactly once.
 *
 * @param instead the actual start time if the scheduled time is skipped; empty if it is repeated
 */
public record DstTransition(LocalDate day, Optional<LocalTime> instead) {
  /** The clock changes within the period that affect this time of day, earliest first. */
  public static List<DstTransition> findAffectingTimeOfDay(
      LocalTime at, ZoneId zone, Instant from, Duration period) {
    List<DstTransition> changes = new ArrayList<>();
    ZoneRules rules = zone.getRules();
    for (ZoneOffsetTransition next = rules.nextTransition(from);
        next != null && next.getInstant().isBefore(from.plus(period));
        next = rules.nextTransition(next.getInstant())) {
      LocalDateTime begin = next.isGap() ? next.getDateTimeBefore() : next.getDateTimeAfter();
      LocalDateTime end = next.isGap() ? next.getDateTimeAfter() : next.getDateTimeBefore();
      LocalDateTime then = begin.toLocalDate().atTime(at);
      if (then.isBefore(begin)) then = then.plusDays(1); // A clock change can occur at midnight.
      if (!then.isBefore(end)) continue;
      changes.add(
          new DstTransition(
              then.toLocalDate(),
              next.isGap() ? Optional.of(at.plus(next.getDuration())) : Optional.empty()));
    }
    return changes;
  }
}
