package io.backstay.fake;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.locks.Condition;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * A clock that only the test advances. Threads are real virtual threads, so their order is not
 * controlled.
 */
public final class ManualEnv implements Env {
  private final CloseableLock lock = new CloseableLock();
  private final Condition changed = lock.newCondition();
  private final RandomGenerator random;
  private final Instant start;
  private long nanoTime;

  public ManualEnv(Instant start, long seed) {
    this.start = start;
    this.random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
  }

  /** Advances the time, and wakes all threads whose wait is over. */
  public void advance(Duration duration) {
    try (var _ = lock.acquire()) {
      nanoTime += duration.toNanos();
      changed.signalAll();
    }
  }

  @Override
  public Instant now() {
    return start.plusNanos(nanoTime());
  }

  @Override
  public long nanoTime() {
    try (var _ = lock.acquire()) {
      return nanoTime;
    }
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    new ManualSignal().await(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return new ManualSignal();
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return Env.system().startVirtualThread(name, body);
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  private final class ManualSignal implements WakeSignal {
    private boolean opened;

    @Override
    public void signal() {
      try (var _ = lock.acquire()) {
        opened = true;
        changed.signalAll();
      }
    }

    @Override
    public boolean await(Duration atMost) throws InterruptedException {
      try (var _ = lock.acquireInterruptibly()) {
        long until = nanoTime + Math.max(0, atMost.toNanos());
        while (!opened && nanoTime < until) changed.await();
        boolean was = opened;
        opened = false;
        return was;
      }
    }
  }
}
