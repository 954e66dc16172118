package io.backstay.workflow.core;

import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.Locale;

/** Parses a duration: "90s", "15m", "2h", "1d", "1h30m", or ISO-8601 "PT1H30M". */
public final class DurationParser {
  private DurationParser() {}

  /**
   * @throws IllegalArgumentException if the text is not a duration, or is negative
   */
  public static Duration parse(String text) {
    String upper = text.strip().toUpperCase(Locale.ROOT);
    try {
      Duration span = Duration.parse(upper.startsWith("P") ? upper : toIso(upper));
      if (!span.isNegative()) return span;
    } catch (DateTimeParseException e) {
      throw invalidDuration(text);
    }
    throw invalidDuration(text);
  }

  private static String toIso(String upper) {
    int days = upper.indexOf('D');
    if (days < 0) return "PT" + upper;
    String rest = upper.substring(days + 1);
    return "P" + upper.substring(0, days + 1) + (rest.isEmpty() ? "" : "T" + rest);
  }

  private static IllegalArgumentException invalidDuration(String text) {
    return new IllegalArgumentException(
        "'%s' is not a valid duration: use a form such as 90s, 15m, 2h, 1d or PT1H30M"
            .formatted(text));
  }
}
