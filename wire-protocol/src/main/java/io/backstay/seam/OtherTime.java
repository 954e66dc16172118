package io.backstay.seam;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** A {@link Time} that delegates to another one, except for methods that a subclass overrides. */
public abstract class OtherTime implements Time {
  protected final Time time;

  protected OtherTime(Time time) {
    this.time = time;
  }

  @Override
  public Instant now() {
    return time.now();
  }

  @Override
  public long nanos() {
    return time.nanos();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    time.sleep(duration);
  }

  @Override
  public Gate gate() {
    return time.gate();
  }

  @Override
  public Thread fork(String name, Runnable body) {
    return time.fork(name, body);
  }

  @Override
  public Optional<TaskMonitor> monitor() {
    return time.monitor();
  }

  @Override
  public RandomGenerator random() {
    return time.random();
  }
}
