package io.backstay.roles;

import io.backstay.fake.AdjustedTimeoutSignal;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** Lets the scrub's thread look often and never wait, and lets a test act between its reads. */
final class ScrubEnv extends ForwardingEnv {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(40);

  private final AtomicLong totalPause = new AtomicLong();

  /** Runs in the scrub's thread whenever that thread slows itself down. */
  volatile Runnable whenPausing = () -> {};

  ScrubEnv(Env env) {
    super(env);
  }

  /** For how long the scrub would have paused. */
  Duration totalPause() {
    return Duration.ofNanos(totalPause.get());
  }

  private static boolean isScrub() {
    return Thread.currentThread().getName().equals("scrub");
  }

  @Override
  public long nanoTime() {
    return isScrub() ? totalPause.get() : delegate.nanoTime();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    if (isScrub()) {
      totalPause.addAndGet(duration.toNanos());
      whenPausing.run();
    } else delegate.sleep(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return new AdjustedTimeoutSignal(delegate.newSignal(), ScrubEnv::adjustTimeout);
  }

  /** The compactor stays idle, because it would rewrite the maps that a test has damaged. */
  private static Duration adjustTimeout(Duration timeout) {
    if (Thread.currentThread().getName().equals("compact images")) return Duration.ofDays(365);
    return isScrub() ? POLL_INTERVAL : timeout;
  }
}
