package io.backstay.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DstTransitionTest {
  private static java.util.List<DstTransition> within2027(String time, String zone) {
    return DstTransition.findAffectingTimeOfDay(
        LocalTime.parse(time),
        ZoneId.of(zone),
        Instant.parse("2027-01-01T00:00:00Z"),
        Duration.ofDays(365));
  }

  private static DstTransition skipped(String day, String instead) {
    return new DstTransition(LocalDate.parse(day), Optional.of(LocalTime.parse(instead)));
  }

  private static DstTransition repeated(String day) {
    return new DstTransition(LocalDate.parse(day), Optional.empty());
  }

  @Test
  void aTimeIsSkippedInSpringAndRepeatedInAutumn() {
    assertThat(within2027("02:30", "Europe/Berlin"))
        .containsExactly(skipped("2027-03-28", "03:30"), repeated("2027-10-31"));
    assertThat(within2027("02:00", "Europe/Berlin"))
        .containsExactly(skipped("2027-03-28", "03:00"), repeated("2027-10-31"));
    assertThat(within2027("02:30", "Australia/Sydney"))
        .containsExactly(repeated("2027-04-04"), skipped("2027-10-03", "03:30"));
  }

  @Test
  void otherTimesAndZonesAreUnaffected() {
    assertThat(within2027("03:00", "Europe/Berlin")).isEmpty();
    assertThat(within2027("01:59", "Europe/Berlin")).isEmpty();
    assertThat(within2027("02:30", "UTC")).isEmpty();
  }

  /** Beirut's clocks go from 24:00 back to 23:00. */
  @Test
  void clocksMayBeChangedAtMidnight() {
    assertThat(within2027("23:30", "Asia/Beirut")).containsExactly(repeated("2027-10-30"));
    assertThat(within2027("00:30", "Asia/Beirut")).containsExactly(skipped("2027-03-28", "01:30"));
  }
}
