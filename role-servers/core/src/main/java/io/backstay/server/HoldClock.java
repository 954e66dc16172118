package io.backstay.server;

import io.backstay.platform.Env;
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

  private final Env env;
  private final long startNanos;

  /** This clock's reading at the moment when the monotonic clock read 0. */
  private volatile Instant origin;

  HoldClock(Env env) {
    this.env = env;
    this.startNanos = env.nanoTime();
    this.origin = env.now().minusNanos(startNanos);
  }

  private Duration elapsed() {
    return Duration.ofNanos(env.nanoTime() - startNanos);
  }

  /** The value to persist across process restarts. Valid until the host reboots. */
  public Instant origin() {
    return origin;
  }

  /**
   * Resumes the clock of an earlier process.
   *
   * @param earlier that process's {@link #origin}, from the same boot of the host
   */
  public void resumeFrom(Instant earlier) {
    origin = earlier;
  }

  public Instant now() {
    return origin.plusNanos(env.nanoTime());
  }

  /** Whether a hold or lock with this expiry time has expired. */
  public boolean isExpired(Instant expiry) {
    return !expiry.isAfter(now()) && elapsed().compareTo(GRACE) >= 0;
  }
}
