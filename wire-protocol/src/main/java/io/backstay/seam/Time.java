package io.backstay.seam;

import java.time.Duration;
import java.time.Instant;
import java.util.random.RandomGenerator;

/**
 * Clock, sleep, timed waits, random numbers and the start of threads. Main code uses only these, so
 * that a simulator can control them. Waits without a time limit (locks, conditions, queues of
 * java.util.concurrent, join) do not need this interface.
 */
public interface Time {
  /** The wall clock, UTC. It may jump. */
  Instant now();

  /** Monotonic nanoseconds, to measure durations. */
  long nanos();

  void sleep(Duration duration) throws InterruptedException;

  /** Creates a closed gate. */
  Gate gate();

  /**
   * Starts a virtual thread. If the body throws an exception, the implementation logs it, and only
   * that thread ends.
   */
  Thread fork(String name, Runnable body);

  /**
   * Like {@link #fork}, but starts a platform thread. For a few threads that are mostly in blocking
   * system calls and must wake up quickly.
   */
  default Thread forkPlatform(String name, Runnable body) {
    return fork(name, body);
  }

  /**
   * Runs a short task that waits for a disk on a shared platform thread. A virtual thread would
   * have to hand its system call to such a thread anyway, which doubles the changes of thread. The
   * number of threads is limited, so the task must not wait for another one.
   */
  default void offload(String name, Runnable task) {
    fork(name, task);
  }

  /** Not for secrets. For many random bytes, use it only to seed another generator. */
  RandomGenerator random();

  /** The real time of this machine, with virtual threads of the JDK. */
  static Time system() {
    return SystemTime.INSTANCE;
  }
}
