package io.backstay.seam;

import java.time.Duration;

/** Exponential backoff between attempts. */
public final class Delays {
  private Delays() {}

  /** Doubles the delay, up to {@code max}. */
  public static Duration longer(Duration delay, Duration max) {
    Duration twice = delay.multipliedBy(2);
    return twice.compareTo(max) > 0 ? max : twice;
  }
}
