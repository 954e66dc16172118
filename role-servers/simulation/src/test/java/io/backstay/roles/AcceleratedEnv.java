package io.backstay.roles;

import io.backstay.fake.AdjustedTimeoutSignal;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.time.Instant;

/** Time that runs faster, so that tests need not wait for regular work. */
final class AcceleratedEnv extends ForwardingEnv {
  private final int times;
  private final Instant begin = delegate.now();
  private final long beginNanos = delegate.nanoTime();
  private final Duration waitMax;

  /** Time that runs this many times as fast. */
  static AcceleratedEnv withFactor(int times) {
    return new AcceleratedEnv(times, Duration.ofDays(1));
  }

  /**
   * Like {@link #withFactor}, but waits at a gate that are longer than {@code waitMax} never time
   * out.
   */
  static AcceleratedEnv withoutLongTimeouts(int times, Duration waitMax) {
    return new AcceleratedEnv(times, waitMax);
  }

  private AcceleratedEnv(int times, Duration waitMax) {
    super(Env.system());
    this.times = times;
    this.waitMax = waitMax;
  }

  @Override
  public Instant now() {
    return begin.plusNanos((delegate.nanoTime() - beginNanos) * times);
  }

  @Override
  public long nanoTime() {
    return delegate.nanoTime() * times;
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    delegate.sleep(duration.dividedBy(times));
  }

  @Override
  public WakeSignal newSignal() {
    return new AdjustedTimeoutSignal(
        delegate.newSignal(),
        atMost -> atMost.compareTo(waitMax) > 0 ? Duration.ofDays(1) : atMost.dividedBy(times));
  }
}
