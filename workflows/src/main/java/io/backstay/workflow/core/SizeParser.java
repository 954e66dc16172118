package io.backstay.workflow.core;

import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses sizes: 10G and 10GiB are 10 x 2^30 bytes, 10GB is 10 x 10^9. A size with a fraction, such
 * as 1.3G, is rounded down to whole blocks.
 */
public final class SizeParser {
  private static final Pattern SIZE = Pattern.compile("(\\d{1,18}(\\.\\d{1,9})?)\\s*([A-Za-z]*)");
  private static final long BLOCK_BYTES = 4096;
  private static final Map<String, Long> UNITS =
      Map.ofEntries(
          Map.entry("", 1L),
          Map.entry("b", 1L),
          Map.entry("k", 1L << 10),
          Map.entry("kib", 1L << 10),
          Map.entry("m", 1L << 20),
          Map.entry("mib", 1L << 20),
          Map.entry("g", 1L << 30),
          Map.entry("gib", 1L << 30),
          Map.entry("t", 1L << 40),
          Map.entry("tib", 1L << 40),
          Map.entry("kb", 1_000L),
          Map.entry("mb", 1_000_000L),
          Map.entry("gb", 1_000_000_000L),
          Map.entry("tb", 1_000_000_000_000L));

  private SizeParser() {}

  /** Formats a positive size exactly, in the largest binary unit that divides it. */
  public static String format(long bytes) {
    int unit = Math.min(Long.numberOfTrailingZeros(bytes) / 10, 4);
    return (bytes >> 10 * unit) + List.of("", "K", "M", "G", "T").get(unit);
  }

  /**
   * @throws IllegalArgumentException if the text is not a positive size
   */
  public static long parse(String text) {
    Matcher matcher = SIZE.matcher(text.strip());
    Long unit = matcher.matches() ? UNITS.get(matcher.group(3).toLowerCase(Locale.ROOT)) : null;
    try {
      long bytes = unit == null ? 0 : parseBytes(new BigDecimal(matcher.group(1)), unit);
      if (bytes > 0) return bytes;
    } catch (ArithmeticException e) {
      throw invalidSizeError(text);
    }
    throw invalidSizeError(text);
  }

  private static long parseBytes(BigDecimal number, long unit) {
    long bytes = number.multiply(BigDecimal.valueOf(unit)).toBigInteger().longValueExact();
    boolean whole = number.stripTrailingZeros().scale() <= 0;
    return whole || bytes < BLOCK_BYTES ? bytes : bytes - bytes % BLOCK_BYTES;
  }

  private static IllegalArgumentException invalidSizeError(String text) {
    return new IllegalArgumentException(
        "'%s' is not a valid size: specify a positive value, such as 10G, 1.5T, 512MiB or a number of bytes"
            .formatted(text));
  }
}
