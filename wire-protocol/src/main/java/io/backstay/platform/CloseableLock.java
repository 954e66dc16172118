package io.backstay.platform;

import java.util.concurrent.locks.ReentrantLock;

/** A lock that is held for the duration of a block: {@code try (var _ = lock.acquire())}. */
public final class CloseableLock extends ReentrantLock {
  /** Releases the lock when closed. Close it in the thread that holds the lock. */
  public interface Handle extends AutoCloseable {
    @Override
    void close();
  }

  private final transient Handle acquire = this::unlock;

  public Handle acquire() {
    lock();
    return acquire;
  }

  public Handle acquireInterruptibly() throws InterruptedException {
    lockInterruptibly();
    return acquire;
  }
}
