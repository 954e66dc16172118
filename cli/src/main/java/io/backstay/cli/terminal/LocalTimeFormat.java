package io.backstay.cli.terminal;

import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.time.zone.ZoneOffsetTransition;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Formats and parses human-readable times in one time zone. A time printed in a table can be passed
 * to {@code --at}. JSON output uses UTC.
 */
public record LocalTimeFormat(ZoneId zone) {
  private static final DateTimeFormatter DISPLAY_FORMAT =
      DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss xxx");
  private static final Pattern UTC =
      Pattern.compile(
          "(?<![\\w'\"/.-])\\d{4}-\\d{2}-\\d{2}T\\d{2}:\\d{2}(:\\d{2}(\\.\\d+)?)?Z(?![\\w'\"/-])");

  /** An offset after a time: "+0100" or "+01:00", with or without a leading space. */
  private static final Pattern OFFSET =
      Pattern.compile("(:\\d\\d(?:\\.\\d+)?)\\s*([+-]\\d\\d):?(\\d\\d)$");

  /** The time zone of this host, or the one in the TZ variable. */
  public static LocalTimeFormat systemDefault() {
    return new LocalTimeFormat(ZoneId.systemDefault());
  }

  /**
   * Such as "2026-11-21 17:00:00 +09:00". Rounded up to the second, so that passing a point's time
   * to {@code --at} selects that point and not the previous one.
   */
  String format(Instant time) {
    Instant second = time.truncatedTo(ChronoUnit.SECONDS);
    return DISPLAY_FORMAT.format(
        (second.equals(time) ? second : second.plusSeconds(1)).atZone(zone));
  }

  /**
   * Converts all UTC times in a text to the format of {@link #format}. Times in quotes or paths are
   * part of a name and are left unchanged.
   */
  String localizeTimes(String words) {
    return UTC.matcher(words)
        .replaceAll(found -> format(OffsetDateTime.parse(found.group()).toInstant()));
  }

  /**
   * Parses a time in the format of {@link #format}, or "2026-11-21T08:00:00Z", or "now". Without an
   * offset, "2026-11-21 08:00" and "2026-11-21" (midnight) are in this zone.
   *
   * @throws IllegalArgumentException with a message that explains the valid formats
   */
  public Instant parse(String text, Instant now) {
    String written = text.strip();
    if (written.equalsIgnoreCase("now")) return now;
    String iso =
        OFFSET
            .matcher(written)
            .replaceFirst("$1$2:$3")
            .replaceFirst("\\s+(?=Z$)", "")
            .replaceFirst("\\s+", "T");
    try {
      return OffsetDateTime.parse(iso).toInstant();
    } catch (DateTimeParseException noOffset) {
      return parseLocal(iso, text);
    }
  }

  private Instant parseLocal(String iso, String text) {
    try {
      return iso.contains("T")
          ? requireUnambiguous(LocalDateTime.parse(iso), text)
          : LocalDate.parse(iso).atStartOfDay(zone).toInstant();
    } catch (DateTimeParseException e) {
      throw new IllegalArgumentException(
          "'%s' is not a valid time: use 2026-11-21T08:00:00Z, or '2026-11-21 08:00' for this host's time zone (%s)"
              .formatted(text, zone),
          e);
    }
  }

  /** If a clock change skips or repeats the hour, the user must specify an unambiguous time. */
  private Instant requireUnambiguous(LocalDateTime local, String text) {
    List<ZoneOffset> offsets = zone.getRules().getValidOffsets(local);
    if (offsets.size() == 1) return local.toInstant(offsets.getFirst());
    ZoneOffsetTransition change = zone.getRules().getTransition(local);
    throw new IllegalArgumentException(
        "'%s' %s in %s because of a clock change: use '%s' or '%s'"
            .formatted(
                text,
                offsets.isEmpty() ? "does not exist" : "occurred twice",
                zone,
                earlier(local, change),
                later(local, change)));
  }

  private String earlier(LocalDateTime local, ZoneOffsetTransition change) {
    return format(
        local.toInstant(change.isGap() ? change.getOffsetAfter() : change.getOffsetBefore()));
  }

  private String later(LocalDateTime local, ZoneOffsetTransition change) {
    return format(
        local.toInstant(change.isGap() ? change.getOffsetBefore() : change.getOffsetAfter()));
  }
}
