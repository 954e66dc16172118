package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The clock for cut timestamps (rule M4). It starts from the system time and then follows the
 * host's monotonic clock, even if the system time is changed. Each cut also records how far the
 * system time has been adjusted since this clock started, so that a reader can later decide which
 * times are reliable.
 *
 * <p>On Linux, the monotonic clock starts at boot and runs at the same rate as the system time,
 * even while the time is being slewed. The two therefore differ only by steps, and a step is
 * detected even if it happened while the process was down. After a reboot, a clock change is
 * detected only if the system time is earlier than the last recorded time.
 */
final class SteadyClock extends OtherTime {
  private static final Logger LOG = LoggerFactory.getLogger(SteadyClock.class);

  /** The two clocks are compared only if they were read within this time of each other. */
  private static final Duration READING_MAX = Duration.ofMillis(1);

  private final String volume;

  /** This clock's reading at the moment when the monotonic clock read 0. */
  private volatile Instant zero;

  private volatile Duration set;

  private SteadyClock(String volume, Time time, Instant zero, Duration set) {
    super(time);
    this.volume = volume;
    this.zero = zero;
    this.set = set;
  }

  /**
   * @param zero the value of {@link #zero}, if one was recorded since the host booted
   * @param newest the volume's newest cut
   */
  static SteadyClock open(String volume, Time time, Optional<Instant> zero, Optional<Cut> newest) {
    Duration set = newest.flatMap(Cut::clockSet).orElse(Duration.ZERO);
    Instant begin =
        zero.orElseGet(
            () -> afterRestart(time.now(), set, newest.map(Cut::steady)).minusNanos(time.nanos()));
    SteadyClock clock = new SteadyClock(volume, time, begin, set);
    clock.look();
    return clock;
  }

  /** Uses the wall clock, unless it is behind the last recorded time. */
  private static Instant afterRestart(Instant wall, Duration set, Optional<Instant> recorded) {
    Instant least = recorded.orElse(wall.minus(set));
    if (!wall.minus(set).isBefore(least)) return wall.minus(set);
    return wall.isBefore(least) ? least : wall;
  }

  /** Compares the two clocks. Call about once a second, from a single thread. */
  void look() {
    long nanos = time.nanos();
    Instant wall = time.now();
    if (time.nanos() - nanos > READING_MAX.toNanos()) return;
    Duration ahead = Duration.between(zero.plusNanos(nanos), wall);
    Duration step = ahead.minus(set);
    if (step.abs().compareTo(Cut.CLOCK_SET_MIN) < 0) {
      zero = zero.plus(step);
    } else if (ahead.abs().compareTo(Cut.CLOCK_SET_MIN) < 0) {
      LOG.warn("volume {}: the system clock was changed by {} and is correct again", volume, step);
      zero = zero.plus(ahead);
      set = Duration.ZERO;
    } else {
      LOG.warn(
          "volume {}: the system clock was changed by {}. Until the correct time is known, 'restore"
              + " --at' may ask you to choose a point by its gid",
          volume,
          step);
      set = ahead;
    }
  }

  /** Total adjustment of the wall clock relative to this clock; negative if it was set back. */
  Duration set() {
    return set;
  }

  /** The value to persist across process restarts. Valid until the host reboots. */
  Instant zero() {
    return zero;
  }

  @Override
  public Instant now() {
    return zero.plusNanos(time.nanos());
  }

  @Override
  public Thread forkPlatform(String name, Runnable body) {
    return time.forkPlatform(name, body);
  }
}
