package io.backstay.platform;

import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

enum SystemEnv implements Env {
  INSTANCE;

  /**
   * Random numbers come from the operating system, because an in-memory generator would repeat its
   * output when a VM resumes from a memory snapshot.
   */
  private static final RandomGenerator RANDOM = new SecureRandom();

  /** Maximum number of threads; further tasks wait. Disks are fastest with many parallel reads. */
  private static final int OFFLOADED_MAX = 64;

  private static final int IDLE_SECONDS = 10;

  private static final ThreadPoolExecutor OFFLOADED =
      new ThreadPoolExecutor(
          OFFLOADED_MAX,
          OFFLOADED_MAX,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          Thread.ofPlatform().daemon().name("offloaded-", 0).factory());

  static {
    OFFLOADED.allowCoreThreadTimeOut(true);
  }

  @Override
  public Instant now() {
    return Instant.now();
  }

  @Override
  public long nanoTime() {
    return System.nanoTime();
  }

  @Override
  public void sleep(Duration duration) throws InterruptedException {
    Thread.sleep(duration);
  }

  @Override
  public WakeSignal newSignal() {
    return new SemaphoreSignal();
  }

  @Override
  public Thread startVirtualThread(String name, Runnable body) {
    return Thread.ofVirtual().name(name).start(body);
  }

  @Override
  public Thread startPlatformThread(String name, Runnable body) {
    return Thread.ofPlatform().daemon().name(name).start(body);
  }

  @Override
  public void offloadDiskIo(String name, Runnable task) {
    OFFLOADED.execute(task);
  }

  @Override
  public RandomGenerator random() {
    return RANDOM;
  }

  private static final class SemaphoreSignal implements WakeSignal {
    private final Semaphore permits = new Semaphore(0);

    @Override
    public void signal() {
      permits.release();
    }

    @Override
    public boolean await(Duration timeout) throws InterruptedException {
      boolean signalled = permits.tryAcquire(Math.max(0, timeout.toNanos()), TimeUnit.NANOSECONDS);
      permits.drainPermits();
      return signalled;
    }
  }
}
