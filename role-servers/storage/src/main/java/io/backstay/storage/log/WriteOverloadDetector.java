package io.backstay.storage.log;

import io.backstay.platform.Env;
import java.time.Duration;

/**
 * Detects whether clients are writing faster than the log device can keep up. The tail is not
 * constantly full during a burst, so recent history is also considered.
 */
final class WriteOverloadDetector {
  private static final Duration WINDOW = Duration.ofMillis(50);

  private final Env env;
  private volatile long lastNanos;

  WriteOverloadDetector(Env env) {
    this.env = env;
    this.lastNanos = env.nanoTime() - WINDOW.toNanos();
  }

  void recordStall() {
    lastNanos = env.nanoTime();
  }

  boolean isActive() {
    return env.nanoTime() - lastNanos < WINDOW.toNanos();
  }
}
