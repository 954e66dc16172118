package io.backstay.sim.log;

import io.backstay.sim.SeededScheduler;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * In some worlds, devices are sometimes slow. All other threads continue meanwhile, so the log may
 * be overwritten during a read (rule L6).
 */
final class StallInjector {
  private static final double ANY = 0.002;
  private static final double READ_OF_LOG = 0.8;

  private final SeededScheduler scheduler;

  /** A separate random source, so that this class does not affect worlds without slow devices. */
  private final RandomGenerator random;

  private final boolean possible;

  StallInjector(long seed, SeededScheduler scheduler) {
    this.scheduler = scheduler;
    this.random = RandomGeneratorFactory.of("L64X128MixRandom").create(~seed);
    this.possible = random.nextInt(4) == 0;
  }

  /** Called before an operation, on the thread that performs it. */
  void maybeStall(String operation) {
    if (!possible) return;
    boolean slow = operation.startsWith("read ") && operation.endsWith(LogWorld.LOG);
    if (random.nextDouble() >= (slow ? READ_OF_LOG : ANY)) return;
    try {
      scheduler.sleep(random.nextLong(1L << random.nextInt(20, 35)) + 1);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
