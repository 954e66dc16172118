package io.backstay.server;

import io.backstay.seam.Time;
import java.time.Duration;
import java.time.Instant;

/**
 * The clock that determines when holds and locks expire. It is initialised from the wall clock and
 * then advances with the monotonic clock until the host reboots, even across process restarts.
 * Changing the system clock therefore neither shortens nor extends a hold.
 *
 * <p>In case the system clock was changed during a reboot, expiry is suspended briefly after
 * startup. This gives runs time to renew the holds they still need.
 */
public final class HoldClock {
  /** Longer than the interval at which a run renews its hold. */
  static final Duration GRACE = Duration.ofMinutes(15);

  private final Time time;
  private final long begunNanos;

  /** This clock's reading at the moment when the monotonic clock read 0. */
  private volatile Instant zero;

  HoldClock(Time time) {
    this.time = time;
    this.begunNanos = time.nanos();
    this.zero = time.now().minusNanos(begunNanos);
  }

  private Duration runs() {
    return Duration.ofNanos(time.nanos() - begunNanos);
  }

  /** The value to persist across process restarts. Valid until the host reboots. */
  public Instant zero() {
    return zero;
  }

  /**
   * Resumes the clock of an earlier process.
   *
   * @param earlier that process's {@link #zero}, from the same boot of the host
   */
  public void continueFrom(Instant earlier) {
    zero = earlier;
  }

  public Instant now() {
    return zero.plusNanos(time.nanos());
  }

  /** Whether a hold or lock with this expiry time has expired. */
  public boolean isOver(Instant expiry) {
    return !expiry.isAfter(now()) && runs().compareTo(GRACE) >= 0;
  }
}
