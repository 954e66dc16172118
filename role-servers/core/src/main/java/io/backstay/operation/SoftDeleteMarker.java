package io.backstay.operation;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/**
 * Marks data that an operator deleted. The data is kept for a few days so that it can be recovered.
 * Both times come from the archive's hold clock, which is not affected by changes to the system
 * clock.
 *
 * @param operation the operation that deleted the data
 */
public record SoftDeleteMarker(String operation, Instant at, Instant until) {
  public static final Duration GRACE_PERIOD = Duration.ofDays(7);

  public SoftDeleteMarker {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(at, "at");
    Objects.requireNonNull(until, "until");
  }

  /** Returns a copy with a different end time. */
  public SoftDeleteMarker withExpiry(Instant end) {
    return new SoftDeleteMarker(operation, at, end);
  }

  public static SoftDeleteMarker of(String operation, Instant now) {
    return new SoftDeleteMarker(operation, now, now.plus(GRACE_PERIOD));
  }
}
