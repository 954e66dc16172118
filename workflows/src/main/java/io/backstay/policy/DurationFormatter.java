package io.backstay.policy;

import java.time.Duration;

/** Formats a duration for display: "7 s", "2 min 5 s", "3 h 20 min", "4 d 2 h". */
public final class DurationFormatter {
  private DurationFormatter() {}

  public static String format(Duration duration) {
    return format(duration.toSeconds());
  }

  public static String format(long anySeconds) {
    long seconds = Math.max(0, anySeconds);
    if (seconds < 60) return seconds + " s";
    if (seconds < 3600) return "%d min %d s".formatted(seconds / 60, seconds % 60);
    if (seconds < 86_400) return "%d h %d min".formatted(seconds / 3600, seconds % 3600 / 60);
    return "%d d %d h".formatted(seconds / 86_400, seconds % 86_400 / 3600);
  }
}
