package io.backstay.cli.terminal;

import java.time.Duration;
import java.time.Instant;
import java.util.Locale;

/** Formats sizes, rates and times for display. */
public final class UnitFormat {
  private static final String[] UNITS = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};

  /** Times older than this are shown with their date. */
  private static final Duration TODAY = Duration.ofHours(20);

  private UnitFormat() {}

  /** For example, "256.0 MiB". */
  public static String bytes(long bytes) {
    double value = bytes;
    int unit = 0;
    while (Math.abs(value) >= 1024 && unit < UNITS.length - 1) {
      value /= 1024;
      unit++;
    }
    return unit == 0 ? bytes + " B" : String.format(Locale.ROOT, "%.1f %s", value, UNITS[unit]);
  }

  public static String rate(double bytesPerSecond) {
    return bytes(Math.round(bytesPerSecond)) + "/s";
  }

  /** A time in this host's time zone, as shown in all tables; see {@link LocalTimeFormat}. */
  public static String time(Instant time) {
    return LocalTimeFormat.systemDefault().format(time);
  }

  /** Like {@link #time(Instant)}, but without the date if it is not needed. */
  public static String time(Instant time, Instant now) {
    String whole = time(time);
    boolean today = Duration.between(time, now).compareTo(TODAY) < 0;
    return today ? whole.substring(whole.indexOf(' ') + 1) : whole;
  }

  /** Converts all UTC times in a text to the format of {@link #time}. */
  public static String localizeTimes(String words) {
    return LocalTimeFormat.systemDefault().localizeTimes(words);
  }

  /** For example, "2.5 s". */
  public static String seconds(double seconds) {
    return String.format(Locale.ROOT, "%.1f s", seconds);
  }
}
