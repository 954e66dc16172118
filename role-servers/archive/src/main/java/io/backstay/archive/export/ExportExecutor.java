package io.backstay.archive.export;

import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.util.ArrayDeque;
import java.util.concurrent.locks.Condition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small thread pool for disk access, because the event loop must not block on disks. Jobs start
 * in arrival order; with one thread, they run sequentially. A thread exits when there are no more
 * jobs.
 */
final class ExportExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(ExportExecutor.class);

  private final Env env;
  private final String name;
  private final int threadsMax;
  private final CloseableLock lock = new CloseableLock();
  private final Condition idle = lock.newCondition();
  private final ArrayDeque<Runnable> jobs = new ArrayDeque<>();
  private int threads;

  ExportExecutor(Env env, String name, int threadsMax) {
    this.env = env;
    this.name = name;
    this.threadsMax = threadsMax;
  }

  void submit(Runnable job) {
    try (var _ = lock.acquire()) {
      jobs.add(job);
      if (threads == threadsMax) return;
      threads++;
    }
    env.startVirtualThread(name, this::runWorker);
  }

  boolean isBusy() {
    try (var _ = lock.acquire()) {
      return !jobs.isEmpty() && threads == threadsMax;
    }
  }

  private void runWorker() {
    for (Runnable job = next(); job != null; job = next()) {
      try {
        job.run();
      } catch (RuntimeException e) {
        LOG.error("a job of {} failed", name, e);
      }
    }
  }

  private Runnable next() {
    try (var _ = lock.acquire()) {
      Runnable job = jobs.poll();
      if (job != null) return job;
      threads--;
      if (threads == 0) idle.signalAll();
      return null;
    }
  }

  void awaitIdle() throws InterruptedException {
    try (var _ = lock.acquireInterruptibly()) {
      while (threads > 0) idle.await();
    }
  }
}
