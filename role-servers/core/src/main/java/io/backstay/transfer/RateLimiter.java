package io.backstay.transfer;

import io.backstay.platform.Env;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Limits the rate of a flow by inserting delays. Not thread-safe. */
public final class RateLimiter {
  /** After a pause, a flow may make up this much time, so short pauses do not lower the rate. */
  private static final long CREDIT_NANOS = 100_000_000;

  private static final long POLL_NANOS = 500_000_000;

  private final Env env;
  private final LongSupplier bytesPerSecondMax;
  private long next;

  /**
   * @param bytesPerSecondMax 0 means no limit
   */
  public RateLimiter(Env env, long bytesPerSecondMax) {
    this(env, () -> bytesPerSecondMax);
  }

  /**
   * @param bytesPerSecondMax polled, so that a changed limit applies immediately; 0 means no limit
   */
  public RateLimiter(Env env, LongSupplier bytesPerSecondMax) {
    this.env = env;
    this.bytesPerSecondMax = bytesPerSecondMax;
    this.next = env.nanoTime();
  }

  /** Waits until these bytes may be sent. */
  public void acquire(long bytes) throws InterruptedException {
    acquire(bytes, () -> false);
  }

  /** Like {@link #acquire(long)}, but returns early if the flow ends; a wait can take minutes. */
  public void acquire(long bytes, BooleanSupplier stopped) throws InterruptedException {
    long rate = bytesPerSecondMax.getAsLong();
    if (rate == 0) return;
    next = Math.max(next, env.nanoTime() - CREDIT_NANOS) + (long) (bytes * 1e9 / rate);
    for (long early; (early = next - env.nanoTime()) > 0 && !stopped.getAsBoolean(); ) {
      if (bytesPerSecondMax.getAsLong() != rate) {
        next = env.nanoTime();
        return;
      }
      env.sleep(Duration.ofNanos(Math.min(early, POLL_NANOS)));
    }
  }
}
