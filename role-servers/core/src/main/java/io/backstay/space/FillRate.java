package io.backstay.space;

import java.time.Duration;
import java.util.Optional;

/**
 * A growth rate, smoothed over time. One thread takes the samples; any thread may read the rate.
 *
 * <p>The rate is a moving average in which each sample is weighted by the time since the previous
 * sample. An interval equal to the smoothing time has a weight of two thirds.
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
   * @param nanos a monotonic timestamp
   */
  public void addSample(long bytes, long nanos) {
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

  /** Seconds to grow by this much; empty if there is no growth or it would take a century. */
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
