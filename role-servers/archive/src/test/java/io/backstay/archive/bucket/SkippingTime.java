package io.backstay.archive.bucket;

import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import java.time.Duration;
import java.time.Instant;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/** Real threads with a clock that moves only when somebody sleeps, and then at once. */
final class SkippingTime implements Time {
  private final AtomicLong nanos = new AtomicLong();
  private final Random random;

  SkippingTime(long seed) {
    this.random = new Random(seed);
  }

  @Override
  public Instant now() {
    return Instant.parse("2027-01-01T00:30:00Z").plusNanos(nanos.get());
  }

  @Override
  public long nanos() {
    return nanos.get();
  }

  @Override
  public void sleep(Duration duration) {
    nanos.addAndGet(duration.toNanos());
  }

  @Override
  public Gate gate() {
    return Time.system().gate();
  }

  @Override
  public Thread fork(String name, Runnable body) {
    return Time.system().fork(name, body);
  }

  @Override
  public RandomGenerator random() {
    return random;
  }
}
