package io.backstay.fake;

import io.backstay.platform.Env;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Polls a condition in real time, and fails the test if it never becomes true. */
public final class Await {
  private Await() {}

  /** Polls five times a second, for up to four minutes. */
  public static void until(String description, BooleanSupplier condition) {
    until(description, Duration.ofMinutes(4), Duration.ofMillis(200), condition);
  }

  /** For work that takes up to half an hour, and that frequent polling would slow down. */
  public static void slowlyUntil(String description, BooleanSupplier condition) {
    until(description, Duration.ofMinutes(30), Duration.ofSeconds(2), condition);
  }

  private static void until(
      String description, Duration timeout, Duration interval, BooleanSupplier condition) {
    long start = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - start > timeout.toNanos())
        throw new AssertionError("timed out waiting for: " + description);
      try {
        Env.system().sleep(interval);
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }
  }
}
