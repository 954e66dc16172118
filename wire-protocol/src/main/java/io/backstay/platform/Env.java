package io.backstay.platform;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;

/**
 * Clock, sleep, timed waits, random numbers and thread creation. Production code gets all of these
 * from this interface, so that a simulator can control them. Waits without a timeout (locks,
 * conditions, queues of java.util.concurrent, join) do not need this interface.
 */
public interface Env {
  /** The wall clock, UTC. It may jump. */
  Instant now();

  /** Monotonic nanoseconds, to measure durations. */
  long nanoTime();

  void sleep(Duration duration) throws InterruptedException;

  /** Creates an object that one thread can use to wake another. */
  WakeSignal newSignal();

  /** Starts a virtual thread. An exception from the body is logged, and ends only that thread. */
  Thread startVirtualThread(String name, Runnable body);

  /** Starts a thread for each task, and returns the object to wait on until all have ended. */
  default WakeSignal startVirtualThreads(String name, List<Runnable> tasks) {
    WakeSignal ended = newSignal();
    AtomicInteger running = new AtomicInteger(tasks.size());
    if (tasks.isEmpty()) ended.signal();
    for (Runnable task : tasks)
      startVirtualThread(
          name,
          () -> {
            try {
              task.run();
            } finally {
              if (running.decrementAndGet() == 0) ended.signal();
            }
          });
    return ended;
  }

  /** Where background tasks report their failures; empty outside of servers and the supervisor. */
  default Optional<TaskFailureMonitor> taskMonitor() {
    return Optional.empty();
  }

  /**
   * Like {@link #startVirtualThread}, but starts a platform thread. Use it for the few threads that
   * spend most of their time in blocking system calls and must wake up quickly.
   */
  default Thread startPlatformThread(String name, Runnable body) {
    return startVirtualThread(name, body);
  }

  /**
   * Runs a short, disk-bound task on a shared platform thread. A virtual thread would hand its
   * system call to such a thread, doubling the context switches. The number of threads is limited,
   * so the task must not wait for another such task.
   */
  default void offloadDiskIo(String name, Runnable task) {
    startVirtualThread(name, task);
  }

  /** Not for secrets. If you need many random bytes, use this only to seed another generator. */
  RandomGenerator random();

  /** The host's real time, with the JDK's virtual threads. */
  static Env system() {
    return SystemEnv.INSTANCE;
  }
}
