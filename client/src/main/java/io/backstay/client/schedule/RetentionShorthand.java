package io.backstay.client.schedule;

import io.backstay.model.RetentionPolicy;
import java.time.Duration;
import java.time.ZoneId;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A retention policy in its short form, such as "14d,12m". */
public final class RetentionShorthand {
  /** Points younger than this are all kept, so a mistake can still be undone after a weekend. */
  static final Duration ALL_POINTS = Duration.ofDays(2);

  private RetentionShorthand() {}

  /**
   * @throws IllegalArgumentException if the text is not in the short form
   */
  public static RetentionPolicy parse(String text, ZoneId zone) {
    return parse(text, ALL_POINTS, zone);
  }

  static RetentionPolicy parse(String text, Duration within, ZoneId zone) {
    Map<Character, Integer> counts = new LinkedHashMap<>();
    for (String part : text.split(",", -1)) {
      String item = part.strip();
      boolean isValid = item.matches("[1-9]\\d{0,4}[hdwmy]");
      char unit = isValid ? item.charAt(item.length() - 1) : ' ';
      if (!isValid || counts.containsKey(unit))
        throw new IllegalArgumentException(
            "--keep must be a list such as 48h,14d,8w,12m,3y; got '%s'".formatted(text));
      counts.put(unit, Integer.parseInt(item.substring(0, item.length() - 1)));
    }
    return new RetentionPolicy(
        0,
        within,
        counts.getOrDefault('h', 0),
        counts.getOrDefault('d', 0),
        counts.getOrDefault('w', 0),
        counts.getOrDefault('m', 0),
        counts.getOrDefault('y', 0),
        zone);
  }

  /** Such as "14 days, 12 months". */
  public static String describe(RetentionPolicy policy) {
    Map<String, Integer> counts = new LinkedHashMap<>();
    counts.put("hours", policy.hourly());
    counts.put("days", policy.daily());
    counts.put("weeks", policy.weekly());
    counts.put("months", policy.monthly());
    counts.put("years", policy.yearly());
    return counts.entrySet().stream()
        .filter(count -> count.getValue() > 0)
        .map(count -> count.getValue() + " " + count.getKey())
        .collect(Collectors.joining(", "));
  }

  /** The inverse of {@link #parse}. */
  static String format(RetentionPolicy policy) {
    int[] counts = {
      policy.hourly(), policy.daily(), policy.weekly(), policy.monthly(), policy.yearly()
    };
    return IntStream.range(0, counts.length)
        .filter(i -> counts[i] > 0)
        .mapToObj(i -> "%d%c".formatted(counts[i], "hdwmy".charAt(i)))
        .collect(Collectors.joining(","));
  }
}
