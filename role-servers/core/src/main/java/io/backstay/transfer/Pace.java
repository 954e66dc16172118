package io.backstay.transfer;

import io.backstay.seam.Time;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Limits the rate of a flow by inserting delays. Not thread-safe. */
public final class Pace {
  /** After a pause, a flow may make up this much time, so short pauses do not lower the rate. */
  private static final long CREDIT_NANOS = 100_000_000;

  private static final long LOOK_NANOS = 500_000_000;

  private final Time time;
  private final LongSupplier bytesPerSecondMax;
  private long next;

  /**
   * @param bytesPerSecondMax 0 means no limit
   */
  public Pace(Time time, long bytesPerSecondMax) {
    this(time, () -> bytesPerSecondMax);
  }

  /**
   * @param bytesPerSecondMax polled, so that a changed limit applies immediately; 0 means no limit
   */
  public Pace(Time time, LongSupplier bytesPerSecondMax) {
    this.time = time;
    this.bytesPerSecondMax = bytesPerSecondMax;
    this.next = time.nanos();
  }

  /** Waits until these bytes may be sent. */
  public void await(long bytes) throws InterruptedException {
    await(bytes, () -> false);
  }

  /** Like {@link #await(long)}, but returns early if the flow ends; a wait can take minutes. */
  public void await(long bytes, BooleanSupplier over) throws InterruptedException {
    long rate = bytesPerSecondMax.getAsLong();
    if (rate == 0) return;
    next = Math.max(next, time.nanos() - CREDIT_NANOS) + (long) (bytes * 1e9 / rate);
    for (long early; (early = next - time.nanos()) > 0 && !over.getAsBoolean(); ) {
      if (bytesPerSecondMax.getAsLong() != rate) {
        next = time.nanos();
        return;
      }
      time.sleep(Duration.ofNanos(Math.min(early, LOOK_NANOS)));
    }
  }
}
