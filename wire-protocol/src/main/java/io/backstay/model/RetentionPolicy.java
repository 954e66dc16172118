package io.backstay.model;

import java.time.Duration;
import java.time.ZoneId;
import java.util.Objects;

/**
 * Specifies which points of a volume an archive keeps. A point is kept if at least one of these
 * fields selects it.
 *
 * @param last keep this many of the newest points
 * @param within keep every point that is at most this much older than the newest point
 * @param hourly keep the newest point of each hour, for this many hours, skipping hours without
 *     points; the other periods work the same way
 * @param zone time zone in which hours, days, weeks, months and years start
 * @param lock how long points are protected from removal; applies to labelled points and to the
 *     newest point of each past hour, day, week, month or year
 */
public record RetentionPolicy(
    int last,
    Duration within,
    int hourly,
    int daily,
    int weekly,
    int monthly,
    int yearly,
    ZoneId zone,
    Duration lock) {
  /** The maximum duration of a lock, because a lock set by mistake cannot be removed. */
  private static final int LOCK_DAYS_MAX = 3660;

  /** A policy without locks. */
  public RetentionPolicy(
      int last,
      Duration within,
      int hourly,
      int daily,
      int weekly,
      int monthly,
      int yearly,
      ZoneId zone) {
    this(last, within, hourly, daily, weekly, monthly, yearly, zone, Duration.ZERO);
  }

  public RetentionPolicy {
    within = Objects.requireNonNullElse(within, Duration.ZERO);
    Objects.requireNonNull(zone, "zone");
    lock = Objects.requireNonNullElse(lock, Duration.ZERO);
    if (lock.isNegative() || lock.toDays() > LOCK_DAYS_MAX)
      throw new IllegalArgumentException(
          "a lock can last at most %d days".formatted(LOCK_DAYS_MAX));
    if (within.isNegative() || last < 0 || hourly < 0 || daily < 0 || weekly < 0)
      throw new IllegalArgumentException("a retention policy cannot have negative values");
    if (monthly < 0 || yearly < 0)
      throw new IllegalArgumentException("a retention policy cannot have negative values");
    if (within.isZero() && last + hourly + daily + weekly + monthly + yearly == 0)
      throw new IllegalArgumentException(
          "a retention policy must keep something: specify at least one option");
  }
}
