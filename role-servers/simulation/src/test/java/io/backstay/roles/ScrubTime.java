package io.backstay.roles;

import io.backstay.seam.Gate;
import io.backstay.seam.OtherTime;
import io.backstay.seam.Time;
import io.backstay.twin.OtherGate;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

/** Lets the scrub's thread look often and never wait, and lets a test act between its reads. */
final class ScrubTime extends OtherTime {
  private static final Duration LOOK = Duration.ofMillis(40);

  private final AtomicLong paused = new AtomicLong();

  /** Runs in the scrub's thread whenever that thread slows itself down. */
  volatile Runnable whenPausing = () -> {};

  ScrubTime(Time time) {
    super(time);
  }

  /** For how long the scrub would have paused. */
  Duration paused() {
    return Duration.ofNanos(paused.get());
  }

  private static boolean isScrub() {
    return Thread.currentThread().getName().equals("scrub");
  }

  @Override
  public long nanos() {
    return isScrub() ? paused.get() : time.nanos();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    if (isScrub()) {
      paused.addAndGet(duration.toNanos());
      whenPausing.run();
    } else time.sleep(duration);
  }

  @Override
  public Gate gate() {
    return new OtherGate(time.gate(), atMost -> isScrub() ? LOOK : atMost);
  }
}
