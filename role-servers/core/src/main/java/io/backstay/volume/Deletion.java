package io.backstay.volume;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/**
 * Marks data that an operator deleted. The data is kept for a few days so that it can be recovered
 * (rule U13). Both times come from the archive's hold clock, which is not affected by changes to
 * the system clock.
 *
 * @param operation the operation that deleted the data
 */
public record Deletion(String operation, Instant at, Instant until) {
  public static final Duration STAYS_FOR = Duration.ofDays(7);

  public Deletion {
    Objects.requireNonNull(operation, "operation");
    Objects.requireNonNull(at, "at");
    Objects.requireNonNull(until, "until");
  }

  /** Returns a copy with a different end time. */
  public Deletion until(Instant end) {
    return new Deletion(operation, at, end);
  }

  public static Deletion by(String operation, Instant now) {
    return new Deletion(operation, now, now.plus(STAYS_FOR));
  }
}
