package io.backstay.platform;

import java.time.Duration;

/** Exponential backoff between attempts. */
public final class ExponentialBackoff {
  private ExponentialBackoff() {}

  /** Doubles {@code first} the given number of times, up to {@code max}. */
  public static Duration delayAfterDoublings(Duration first, int doublings, Duration max) {
    Duration delay = first;
    for (int i = 0; i < doublings && delay.compareTo(max) < 0; i++) delay = nextDelay(delay, max);
    return delay;
  }

  /** Doubles the delay, up to {@code max}. */
  public static Duration nextDelay(Duration delay, Duration max) {
    Duration twice = delay.multipliedBy(2);
    return twice.compareTo(max) > 0 ? max : twice;
  }
}
