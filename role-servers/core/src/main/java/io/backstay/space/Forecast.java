package io.backstay.space;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * Predicts when a store will be full, based on the last few minutes (rule P16). Thread-safe.
 *
 * <p>The forecast adapts as soon as an outage starts or ends. While nothing can be drained, only
 * the inflow counts. Once the store stops filling, earlier growth is ignored.
 */
public final class Forecast {
  /** Long enough that a burst of writes does not change the forecast much. */
  static final Duration OVER = Duration.ofMinutes(10);

  /** If usage has not grown for this long, no growth is forecast. */
  static final Duration LATELY = Duration.ofMinutes(2);

  /** Minimum observation time for a forecast. */
  static final Duration SEEN_MIN = Duration.ofSeconds(30);

  private static final Duration KEPT_EVERY = Duration.ofSeconds(15);

  private record Sample(long came, long gone, long nanos) {}

  /** Oldest first. The last one is always the newest sample. */
  private final Deque<Sample> samples = new ArrayDeque<>();

  /**
   * @param came total bytes added
   * @param gone total bytes removed
   * @param nanos a monotonic timestamp
   */
  public synchronized void sample(long came, long gone, long nanos) {
    if (samples.size() > 1) {
      Sample last = samples.removeLast();
      if (last.nanos - samples.getLast().nanos >= KEPT_EVERY.toNanos()) samples.addLast(last);
    }
    samples.addLast(new Sample(came, gone, nanos));
    while (nanos - samples.getFirst().nanos > OVER.toNanos() && samples.size() > 2)
      samples.removeFirst();
  }

  /** The inflow rate. */
  public long bytesPerSecond() {
    return growth(true, OVER, Duration.ofNanos(1));
  }

  /**
   * Growth in bytes per second. Negative if usage is shrinking, 0 if the observation time is too
   * short.
   *
   * @param isStuck whether nothing can be drained at the moment
   */
  public long growth(boolean isStuck) {
    long all = growth(isStuck, OVER, SEEN_MIN);
    return isStuck ? all : Math.min(all, growth(false, LATELY, SEEN_MIN));
  }

  private synchronized long growth(boolean isStuck, Duration over, Duration seenMin) {
    if (samples.isEmpty()) return 0;
    Sample last = samples.getLast();
    Sample first =
        samples.stream()
            .filter(one -> last.nanos - one.nanos <= over.toNanos())
            .findFirst()
            .orElse(last);
    long nanos = last.nanos - first.nanos;
    if (nanos < seenMin.toNanos()) return 0;
    long came = last.came - first.came;
    long gone = isStuck ? 0 : last.gone - first.gone;
    return Math.round((came - gone) * 1e9 / nanos);
  }

  /**
   * @param growth bytes per second
   * @return empty if usage is not growing
   */
  public static Optional<Long> secondsToFull(long freeBytes, long growth) {
    return growth <= 0 ? Optional.empty() : Optional.of(Math.max(0, freeBytes) / growth);
  }
}
