package io.backstay.storage.log;

import io.backstay.seam.Time;
import java.time.Duration;

/**
 * Detects whether clients are writing faster than the log device can keep up. The tail is not
 * constantly full during a burst, so recent history is also considered.
 */
final class Pressure {
  private static final Duration MOMENT = Duration.ofMillis(50);

  private final Time time;
  private volatile long lastNanos;

  Pressure(Time time) {
    this.time = time;
    this.lastNanos = time.nanos() - MOMENT.toNanos();
  }

  void felt() {
    lastNanos = time.nanos();
  }

  boolean isOn() {
    return time.nanos() - lastNanos < MOMENT.toNanos();
  }
}
