package io.backstay.space;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Predicts when a store will be full, based on the last few minutes. Thread-safe.
 *
 * <p>The forecast adapts as soon as an outage starts or ends. While nothing can be drained, only
 * the inflow counts. Once the store stops filling, earlier growth is ignored.
 */
public final class FillForecast {
  /** Long enough that a burst of writes does not change the forecast much. */
  static final Duration WINDOW = Duration.ofMinutes(10);

  /** If usage has not grown for this long, no growth is forecast. */
  static final Duration RECENT_WINDOW = Duration.ofMinutes(2);

  /** Minimum observation time for a forecast. */
  static final Duration OBSERVED_MIN = Duration.ofSeconds(30);

  private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(15);

  private record Sample(long added, long removed, long nanos) {}

  /** Oldest first. The last one is always the newest sample. */
  private final Deque<Sample> samples = new ArrayDeque<>();

  /**
   * @param added total bytes added
   * @param removed total bytes removed
   * @param nanos a monotonic timestamp
   */
  public synchronized void addSample(long added, long removed, long nanos) {
    if (samples.size() > 1) {
      Sample last = samples.removeLast();
      if (last.nanos - samples.getLast().nanos >= SAMPLE_INTERVAL.toNanos()) samples.addLast(last);
    }
    samples.addLast(new Sample(added, removed, nanos));
    while (nanos - samples.getFirst().nanos > WINDOW.toNanos() && samples.size() > 2)
      samples.removeFirst();
  }

  /** The inflow rate. */
  public long inflowRate() {
    return growthRate(true, WINDOW, Duration.ofNanos(1));
  }

  /**
   * Growth in bytes per second. Negative if usage is shrinking, 0 if the observation time is too
   * short.
   *
   * @param isStuck whether nothing can be drained at the moment
   */
  public long growthRate(boolean isStuck) {
    long all = growthRate(isStuck, WINDOW, OBSERVED_MIN);
    return isStuck ? all : Math.min(all, growthRate(false, RECENT_WINDOW, OBSERVED_MIN));
  }

  private synchronized long growthRate(boolean isStuck, Duration window, Duration seenMin) {
    if (samples.isEmpty()) return 0;
    Sample last = samples.getLast();
    Sample first =
        samples.stream()
            .filter(sample -> last.nanos - sample.nanos <= window.toNanos())
            .findFirst()
            .orElse(last);
    long nanos = last.nanos - first.nanos;
    if (nanos < seenMin.toNanos()) return 0;
    long added = last.added - first.added;
    long removed = isStuck ? 0 : last.removed - first.removed;
    return Math.round((added - removed) * 1e9 / nanos);
  }

  /**
   * @param growth bytes per second
   * @return empty if usage is not growing
   */
  public static Optional<Long> secondsToFull(long freeBytes, long growth) {
    return growth <= 0 ? Optional.empty() : Optional.of(Math.max(0, freeBytes) / growth);
  }
}
