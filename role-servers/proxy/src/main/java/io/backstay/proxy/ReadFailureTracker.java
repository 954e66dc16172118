package io.backstay.proxy;

import io.backstay.platform.Env;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks how long something on disk has been unreadable. A disk failure may last only seconds, and
 * the disk may hold the only copy, so an item is considered lost only after several minutes.
 *
 * @param <T> the type of the items
 */
final class ReadFailureTracker<T> {
  private static final Duration LOST_AFTER = Duration.ofMinutes(2);

  private final Env env;
  private final Map<T, Long> since = new ConcurrentHashMap<>();

  ReadFailureTracker(Env env) {
    this.env = env;
  }

  void recordSuccess(T item) {
    since.remove(item);
  }

  /** Records a failed read, and returns whether the item is now considered lost. */
  boolean recordFailure(T item) {
    long now = env.nanoTime();
    return now - since.computeIfAbsent(item, _ -> now) >= LOST_AFTER.toNanos();
  }
}
