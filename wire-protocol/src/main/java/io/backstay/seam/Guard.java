package io.backstay.seam;

import java.util.concurrent.locks.ReentrantLock;

/** A lock that is held for the duration of a block: {@code try (var _ = lock.hold())}. */
public final class Guard extends ReentrantLock {
  /** Releases the lock when closed. Close it in the thread that holds the lock. */
  public interface Hold extends AutoCloseable {
    @Override
    void close();
  }

  private final transient Hold hold = this::unlock;

  public Hold hold() {
    lock();
    return hold;
  }

  public Hold holdInterruptibly() throws InterruptedException {
    lockInterruptibly();
    return hold;
  }
}
