package io.backstay.space;

import java.time.Duration;
import java.util.Optional;

/**
 * A growth rate, smoothed over some time. One thread takes the samples, and any thread may read the
 * rate.
 *
 * <p>Each sample changes the rate towards the growth since the last sample. The longer that time,
 * the larger the change: growth during the whole smoothing time counts for two thirds.
 */
public final class FillRate {
  private static final long CENTURY_SECONDS = Duration.ofDays(36_525).toSeconds();

  private final double smoothSeconds;
  private long lastBytes;
  private long lastNanos;
  private boolean begun;
  private volatile double bytesPerSecond;

  public FillRate(Duration smoothedOver) {
    this.smoothSeconds = smoothedOver.toSeconds();
  }

  /**
   * @param bytes current size, or total number of appended bytes
   * @param nanos time of a monotonic clock
   */
  public void sample(long bytes, long nanos) {
    double seconds = (nanos - lastNanos) / 1e9;
    if (begun && seconds <= 0) return;
    if (begun) {
      double seen = (bytes - lastBytes) / seconds;
      double known = bytesPerSecond;
      bytesPerSecond = known + (seen - known) * (1 - Math.exp(-seconds / smoothSeconds));
    }
    begun = true;
    lastBytes = bytes;
    lastNanos = nanos;
  }

  /** Time until it has grown by this much. Empty if it does not grow, or would take a century. */
  Optional<Long> secondsToGrow(long by) {
    double rate = bytesPerSecond;
    return rate > 0 && by / rate < CENTURY_SECONDS
        ? Optional.of((long) (by / rate))
        : Optional.empty();
  }

  public long bytesPerSecond() {
    return Math.round(bytesPerSecond);
  }
}
