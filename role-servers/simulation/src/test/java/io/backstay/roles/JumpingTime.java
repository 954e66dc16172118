package io.backstay.roles;

import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import java.time.Duration;
import java.time.Instant;

/** A wall clock that a test can change, while time continues normally. */
final class JumpingTime extends OtherTime {
  private volatile Duration ahead = Duration.ZERO;
  private volatile Duration passed = Duration.ZERO;

  JumpingTime(Time time) {
    super(time);
  }

  /** Changes the wall clock: forward, or back if negative. */
  void jump(Duration by) {
    ahead = ahead.plus(by);
  }

  /** Moves all clocks forward. */
  void pass(Duration by) {
    passed = passed.plus(by);
  }

  @Override
  public Instant now() {
    return time.now().plus(passed).plus(ahead);
  }

  @Override
  public long nanos() {
    return time.nanos() + passed.toNanos();
  }
}
