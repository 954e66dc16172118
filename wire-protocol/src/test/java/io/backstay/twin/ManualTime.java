package io.backstay.twin;

import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.Condition;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * A clock that only the test advances. Threads are real virtual threads, so their order is not
 * controlled.
 */
public final class ManualTime implements Time {
  private final Guard lock = new Guard();
  private final Condition changed = lock.newCondition();
  private final RandomGenerator random;
  private final Instant start;
  private long nanos;

  public ManualTime(Instant start, long seed) {
    this.start = start;
    this.random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
  }

  /** Advances the time, and wakes all threads whose wait is over. */
  public void advance(Duration duration) {
    try (var _ = lock.hold()) {
      nanos += duration.toNanos();
      changed.signalAll();
    }
  }

  @Override
  public Instant now() {
    return start.plusNanos(nanos());
  }

  @Override
  public long nanos() {
    try (var _ = lock.hold()) {
      return nanos;
    }
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    new ManualGate().await(duration);
  }

  @Override
  public Gate gate() {
    return new ManualGate();
  }

  @Override
  public Thread fork(String name, Runnable body) {
    return Time.system().fork(name, body);
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  private final class ManualGate implements Gate {
    private boolean opened;

    @Override
    public void open() {
      try (var _ = lock.hold()) {
        opened = true;
        changed.signalAll();
      }
    }

    @Override
    public boolean await(Duration atMost) throws InterruptedException {
      try (var _ = lock.holdInterruptibly()) {
        long until = nanos + Math.max(0, atMost.toNanos());
        while (!opened && nanos < until) changed.await();
        boolean was = opened;
        opened = false;
        return was;
      }
    }
  }
}
