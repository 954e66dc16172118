package io.backstay.roles;

import io.backstay.seam.Env;
import io.backstay.seam.ForwardingEnv;
import io.backstay.seam.WakeSignal;
import io.backstay.twin.OtherGate;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** Lets the scrub's thread look often and never wait, and lets a test act between its reads. */
final class ScrubTime extends ForwardingEnv {
  private static final Duration POLL = Duration.ofMillis(40);

  private final AtomicLong paused = new AtomicLong();

  /** Runs in the scrub's thread whenever that thread slows itself down. */
  volatile Runnable whenPausing = () -> {};

  ScrubTime(Env env) {
    super(env);
  }

  /** For how long the scrub would have paused. */
  Duration paused() {
    return Duration.ofNanos(paused.get());
  }

  private static boolean isScrub() {
    return Thread.currentThread().getName().equals("scrub");
  }

  @Override
  public long nanoTime() {
    return isScrub() ? paused.get() : delegate.nanoTime();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    if (isScrub()) {
      paused.addAndGet(duration.toNanos());
      whenPausing.run();
    } else delegate.sleep(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return new OtherGate(delegate.newSignal(), atMost -> isScrub() ? POLL : atMost);
  }
}
