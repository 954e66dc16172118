package io.backstay.sim;

import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import java.time.Duration;
import java.time.Instant;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/** The time of one process in a simulation. */
public final class SimulatedEnv implements Env {
  /** The start time of every simulation. */
  public static final Instant BEGIN = Instant.parse("2026-03-01T00:00:00Z");

  private final SeededScheduler scheduler;
  private final SimulatedProcess process;
  private final LongSupplier wallClockAhead;
  private final RandomGenerator random;

  /**
   * @param wallClockAhead difference between its host's clock and the true time, in nanoseconds
   */
  public SimulatedEnv(
      SeededScheduler scheduler, SimulatedProcess process, LongSupplier wallClockAhead) {
    this.scheduler = scheduler;
    this.process = process;
    this.wallClockAhead = wallClockAhead;
    this.random = scheduler.splitRandom();
  }

  @Override
  public Instant now() {
    return BEGIN.plusNanos(scheduler.nanos() + wallClockAhead.getAsLong());
  }

  @Override
  public long nanoTime() {
    return scheduler.nanos();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    new SimulatedWakeSignal(scheduler).await(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return new SimulatedWakeSignal(scheduler);
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return scheduler.fork(process, name, body);
  }

  @Override
  public RandomGenerator random() {
    return random;
  }
}
