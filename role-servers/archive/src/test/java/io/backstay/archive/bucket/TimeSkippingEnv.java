package io.backstay.archive.bucket;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/** Real threads with a clock that moves only when somebody sleeps, and then at once. */
final class TimeSkippingEnv implements Env {
  private final AtomicLong nanoTime = new AtomicLong();
  private final Random random;

  TimeSkippingEnv(long seed) {
    this.random = new Random(seed);
  }

  @Override
  public Instant now() {
    return Instant.parse("2027-01-01T00:30:00Z").plusNanos(nanoTime.get());
  }

  @Override
  public long nanoTime() {
    return nanoTime.get();
  }

  @Override
  public void sleep(Duration duration) {
    nanoTime.addAndGet(duration.toNanos());
  }

  @Override
  public WakeSignal newSignal() {
    return Env.system().newSignal();
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return Env.system().startVirtualThread(name, body);
  }

  @Override
  public RandomGenerator random() {
    return random;
  }
}
