package io.backstay.platform;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A reentrant lock for each key, such as a volume's name. A key takes memory only while a thread
 * holds its lock or waits for it.
 */
public final class KeyedLock {
  private record Entry(ReentrantLock lock, int references) {}

  private final Map<String, Entry> entries = new ConcurrentHashMap<>();

  /** Waits for the key's lock. Close the handle exactly once, in the same thread. */
  public CloseableLock.Handle acquire(String key) {
    ReentrantLock lock = retain(key);
    lock.lock();
    return () -> unlock(key, lock);
  }

  /** Like {@link #acquire}, but an interrupt ends the wait. */
  public CloseableLock.Handle acquireInterruptibly(String key) throws InterruptedException {
    ReentrantLock lock = retain(key);
    try {
      lock.lockInterruptibly();
    } catch (InterruptedException e) {
      release(key);
      throw e;
    }
    return () -> unlock(key, lock);
  }

  int keysInUse() {
    return entries.size();
  }

  private void unlock(String key, ReentrantLock lock) {
    lock.unlock();
    release(key);
  }

  private ReentrantLock retain(String key) {
    return entries.compute(
            key,
            (_, entry) ->
                entry == null
                    ? new Entry(new ReentrantLock(), 1)
                    : new Entry(entry.lock, entry.references + 1))
        .lock;
  }

  private void release(String key) {
    entries.compute(
        key,
        (_, entry) -> entry.references == 1 ? null : new Entry(entry.lock, entry.references - 1));
  }
}
