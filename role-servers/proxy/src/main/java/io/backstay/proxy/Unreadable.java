package io.backstay.proxy;

import io.backstay.seam.Time;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks how long something on disk has been unreadable. A disk failure may last only seconds, and
 * the disk may hold the only copy, so an item is considered lost only after several minutes.
 *
 * @param <T> the type of the items
 */
final class Unreadable<T> {
  private static final Duration LOST_AFTER = Duration.ofMinutes(2);

  private final Time time;
  private final Map<T, Long> since = new ConcurrentHashMap<>();

  Unreadable(Time time) {
    this.time = time;
  }

  void succeeded(T what) {
    since.remove(what);
  }

  /** Records a failed read, and returns whether the item is now considered lost. */
  boolean failed(T what) {
    long now = time.nanos();
    return now - since.computeIfAbsent(what, _ -> now) >= LOST_AFTER.toNanos();
  }
}
