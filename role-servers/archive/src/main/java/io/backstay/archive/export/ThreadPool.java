package io.backstay.archive.export;

import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small thread pool for disk access, because the event loop must not block on disks. Jobs start
 * in arrival order; with one thread, they run sequentially. A thread exits when there are no more
 * jobs.
 */
final class ThreadPool {
  private static final Logger LOG = LoggerFactory.getLogger(ThreadPool.class);

  private final Time time;
  private final String name;
  private final int threadsMax;
  private final Guard lock = new Guard();
  private final Condition idle = lock.newCondition();
  private final ArrayDeque<Runnable> jobs = new ArrayDeque<>();
  private int threads;

  ThreadPool(Time time, String name, int threadsMax) {
    this.time = time;
    this.name = name;
    this.threadsMax = threadsMax;
  }

  void add(Runnable job) {
    try (var _ = lock.hold()) {
      jobs.add(job);
      if (threads == threadsMax) return;
      threads++;
    }
    time.fork(name, this::work);
  }

  boolean isBusy() {
    try (var _ = lock.hold()) {
      return !jobs.isEmpty() && threads == threadsMax;
    }
  }

  private void work() {
    for (Runnable job = next(); job != null; job = next()) {
      try {
        job.run();
      } catch (RuntimeException e) {
        LOG.error("a job of {} failed", name, e);
      }
    }
  }

  private Runnable next() {
    try (var _ = lock.hold()) {
      Runnable job = jobs.poll();
      if (job != null) return job;
      threads--;
      if (threads == 0) idle.signalAll();
      return null;
    }
  }

  void finish() throws InterruptedException {
    try (var _ = lock.holdInterruptibly()) {
      while (threads > 0) idle.await();
    }
  }
}
