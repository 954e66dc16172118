package io.backstay.storage.continuous;

import io.backstay.platform.Env;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** A token bucket that limits an activity to a share of the elapsed time. Thread-safe. */
final class TimeBudget {
  /** Unused time is saved for this long, so that one slow cycle does not delay the next. */
  private static final Duration BURST = Duration.ofMinutes(1);

  private final Env env;
  private final double share;

  /** When all time spent so far will have been earned, by the monotonic clock. */
  private final AtomicLong paidOffNanos;

  /**
   * @param share seconds that may be spent per second
   */
  TimeBudget(Env env, double share) {
    this.env = env;
    this.share = share;
    this.paidOffNanos = new AtomicLong(env.nanoTime() - BURST.toNanos());
  }

  /**
   * Records the time, and returns how long the caller must wait before spending it. Callers get
   * their turns in the order of their calls.
   *
   * @param time negative to correct an earlier estimate
   */
  Duration spend(Duration time) {
    long now = env.nanoTime();
    long cost = (long) (time.toNanos() / share);
    long paidOff =
        paidOffNanos.updateAndGet(before -> now + Math.max(before - now, -BURST.toNanos()) + cost);
    return Duration.ofNanos(Math.max(0, paidOff - cost - now));
  }
}
