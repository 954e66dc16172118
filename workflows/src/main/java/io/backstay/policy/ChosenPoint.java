package io.backstay.policy;

import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.model.Point;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * The selected point.
 *
 * @param gap how much older the point is than the requested time, if a time was requested
 */
public record ChosenPoint(Point point, Optional<GapToRequestedTime> gap) {
  public ChosenPoint {
    Objects.requireNonNull(point, "point");
    Objects.requireNonNull(gap, "gap");
  }

  static ChosenPoint exact(Point point) {
    return new ChosenPoint(point, Optional.empty());
  }

  /** Text like "gid 7 at 2026-11-21T08:00:00Z", plus the gap to the requested time. */
  public String description() {
    return "gid %d at %s%s".formatted(point.gid(), point.time(), description(gap));
  }

  public static String description(Optional<GapToRequestedTime> gap) {
    return gap.map(missing -> ", " + missing.description()).orElse("");
  }

  /** Why a point is also valid for a later requested time. */
  public enum StillValidReason {
    /** Nothing was written between the point and the requested time. */
    NOTHING_WRITTEN,
    /** There may have been writes, but only within the allowed gap before the requested time. */
    WITHIN_MAX_GAP;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * @param asked the requested time
   * @param length how much older the point is than the requested time
   */
  public record GapToRequestedTime(Instant asked, Duration length, StillValidReason evidence) {
    public GapToRequestedTime {
      Objects.requireNonNull(asked, "asked");
      Objects.requireNonNull(evidence, "evidence");
      if (length.isNegative())
        throw new IllegalArgumentException("a point %s after %s".formatted(length, asked));
    }

    /** Includes fractions of a second. */
    public double seconds() {
      return length.toNanos() / 1e9;
    }

    String description() {
      String before = "%s before %s".formatted(Plan.formatDuration(length), asked);
      return switch (evidence) {
        case NOTHING_WRITTEN -> before + ", with no writes in between";
        case WITHIN_MAX_GAP -> before;
      };
    }
  }
}
