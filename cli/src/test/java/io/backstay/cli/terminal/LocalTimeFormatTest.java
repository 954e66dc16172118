package io.backstay.cli.terminal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Instant;
import java.time.ZoneId;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LocalTimeFormatTest {
  private static final LocalTimeFormat TOKYO = new LocalTimeFormat(ZoneId.of("Asia/Tokyo"));
  private static final LocalTimeFormat BERLIN = new LocalTimeFormat(ZoneId.of("Europe/Berlin"));
  private static final Instant NOW = Instant.parse("2026-11-21T08:00:00Z");

  @ParameterizedTest
  @CsvSource({
    "2026-11-21T08:00:00Z,2026-11-21T08:00:00Z",
    "2026-11-21 08:00:00 Z,2026-11-21T08:00:00Z",
    "2026-11-21T17:00+09:00,2026-11-21T08:00:00Z",
    "2026-11-21 09:00:00 +01:00,2026-11-21T08:00:00Z",
    "2026-11-21 09:00 +0100,2026-11-21T08:00:00Z",
    "2026-11-21T09:00:00+0100,2026-11-21T08:00:00Z",
    "2026-11-21 17:00,2026-11-21T08:00:00Z",
    "2026-11-21T17:00:01,2026-11-21T08:00:01Z",
    "2026-11-21,2026-11-20T15:00:00Z",
    "now,2026-11-21T08:00:00Z"
  })
  void aTimeCanBeWrittenInManyFormats(String text, Instant moment) {
    assertThat(TOKYO.parse(text, NOW)).isEqualTo(moment);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "yesterday", "2026-13-01", "8:00", "2026-11-21T25:00"})
  void anInvalidTimeIsRefusedWithAnExample(String text) {
    assertThatThrownBy(() -> TOKYO.parse(text, NOW))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("2026-11-21T08:00:00Z");
  }

  @Test
  void aDisplayedTimeIsAcceptedAsInput() {
    assertThat(BERLIN.format(NOW)).isEqualTo("2026-11-21 09:00:00 +01:00");
    assertThat(BERLIN.parse(BERLIN.format(NOW), NOW)).isEqualTo(NOW);
    assertThat(TOKYO.parse(BERLIN.format(NOW), NOW)).isEqualTo(NOW);
  }

  /** Otherwise, the time that is shown for a point would select the point before it. */
  @Test
  void aDisplayedTimeIsNeverEarlierThanTheActualTime() {
    Instant point = Instant.parse("2026-11-21T07:59:59.000001Z");
    assertThat(BERLIN.parse(BERLIN.format(point), NOW)).isEqualTo(NOW);
  }

  /** On 29 March 2026 clocks went from 2:00 to 3:00, on 25 October from 3:00 back to 2:00. */
  @Test
  void aSkippedOrAmbiguousLocalTimeIsRefusedWithBothInterpretations() {
    assertThatThrownBy(() -> BERLIN.parse("2026-03-29 02:30", NOW))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("does not exist")
        .hasMessageContaining("'2026-03-29 01:30:00 +01:00' or '2026-03-29 03:30:00 +02:00'");
    assertThatThrownBy(() -> BERLIN.parse("2026-10-25 02:30", NOW))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("occurred twice")
        .hasMessageContaining("'2026-10-25 02:30:00 +02:00' or '2026-10-25 02:30:00 +01:00'");
    assertThat(BERLIN.parse("2026-10-25 02:30:00 +01:00", NOW))
        .isEqualTo(Instant.parse("2026-10-25T01:30:00Z"));
  }

  @Test
  void timesInServerMessagesUseTheSameFormat() {
    assertThat(BERLIN.localizeTimes("failing since 2026-11-21T08:00:00Z: refused"))
        .isEqualTo("failing since 2026-11-21 09:00:00 +01:00: refused");
    String names = "'2026-11-21T08:00:00Z' in /srv/2026-11-21T08:00:00Z.img";
    assertThat(BERLIN.localizeTimes(names)).isEqualTo(names);
  }
}
