package io.backstay.roles;

import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import java.time.Duration;
import java.time.Instant;

/** A wall clock that a test can change, while time continues normally. */
final class JumpingClockEnv extends ForwardingEnv {
  private volatile Duration ahead = Duration.ZERO;
  private volatile Duration passed = Duration.ZERO;

  JumpingClockEnv(Env env) {
    super(env);
  }

  /** Changes the wall clock: forward, or back if negative. */
  void jump(Duration by) {
    ahead = ahead.plus(by);
  }

  /** Moves all clocks forward. */
  void advance(Duration by) {
    passed = passed.plus(by);
  }

  @Override
  public Instant now() {
    return delegate.now().plus(passed).plus(ahead);
  }

  @Override
  public long nanoTime() {
    return delegate.nanoTime() + passed.toNanos();
  }
}
