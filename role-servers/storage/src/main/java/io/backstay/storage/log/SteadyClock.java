package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The clock for cut timestamps. It starts from the system time and then follows the host's
 * monotonic clock, even if the system time is changed. Each cut also records how far the system
 * time has been adjusted since this clock started, so that a reader can later decide which times
 * are reliable.
 *
 * <p>On Linux, the monotonic clock starts at boot and runs at the same rate as the system time,
 * even while the time is being slewed. The two therefore differ only by steps, and a step is
 * detected even if it happened while the process was down. After a reboot, a clock change is
 * detected only if the system time is earlier than the last recorded time.
 */
final class SteadyClock extends ForwardingEnv {
  private static final Logger LOG = LoggerFactory.getLogger(SteadyClock.class);

  /** The two clocks are compared only if they were read within this time of each other. */
  private static final Duration READING_MAX = Duration.ofMillis(1);

  private final String volume;

  /** This clock's reading at the moment when the monotonic clock read 0. */
  private volatile Instant origin;

  private volatile Duration adjustment;

  private SteadyClock(String volume, Env env, Instant origin, Duration adjustment) {
    super(env);
    this.volume = volume;
    this.origin = origin;
    this.adjustment = adjustment;
  }

  /**
   * @param origin the value of {@link #origin}, if one was recorded since the host booted
   * @param newest the volume's newest cut
   */
  static SteadyClock open(String volume, Env env, Optional<Instant> origin, Optional<Cut> newest) {
    Duration adjustment = newest.flatMap(Cut::clockSet).orElse(Duration.ZERO);
    Instant begin =
        origin.orElseGet(() ->
            afterRestart(env.now(), adjustment, newest.map(Cut::removeClockCorrections))
                .minusNanos(env.nanoTime()));
    SteadyClock clock = new SteadyClock(volume, env, begin, adjustment);
    clock.detectAdjustment();
    return clock;
  }

  /** Uses the wall clock, unless it is behind the last recorded time. */
  private static Instant afterRestart(
      Instant wall, Duration adjustment, Optional<Instant> recorded) {
    Instant least = recorded.orElse(wall.minus(adjustment));
    if (!wall.minus(adjustment).isBefore(least)) return wall.minus(adjustment);
    return wall.isBefore(least) ? least : wall;
  }

  /** Compares the two clocks. Call about once a second, from a single thread. */
  void detectAdjustment() {
    long nanos = delegate.nanoTime();
    Instant wall = delegate.now();
    if (delegate.nanoTime() - nanos > READING_MAX.toNanos()) return;
    Duration ahead = Duration.between(origin.plusNanos(nanos), wall);
    Duration step = ahead.minus(adjustment);
    if (step.abs().compareTo(Cut.CLOCK_SET_MIN) < 0) {
      origin = origin.plus(step);
    } else if (ahead.abs().compareTo(Cut.CLOCK_SET_MIN) < 0) {
      LOG.warn("volume {}: the system clock was changed by {} and is correct again", volume, step);
      origin = origin.plus(ahead);
      adjustment = Duration.ZERO;
    } else {
      LOG.warn(
          "volume {}: the system clock was changed by {}. Until the correct time is known, 'restore"
              + " --at' may ask you to choose a point by its gid",
          volume,
          step);
      adjustment = ahead;
    }
  }

  /** Total adjustment of the wall clock relative to this clock; negative if it was set back. */
  Duration adjustment() {
    return adjustment;
  }

  /** The value to persist across process restarts. Valid until the host reboots. */
  Instant origin() {
    return origin;
  }

  @Override
  public Instant now() {
    return origin.plusNanos(delegate.nanoTime());
  }

  @Override
  public Thread startPlatformThread(String name, Runnable body) {
    return delegate.startPlatformThread(name, body);
  }
}
