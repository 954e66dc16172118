package io.backstay.net;

import io.backstay.platform.CloseableLock;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The connections from group members to one listener. If there are too many, the member with the
 * most connections loses one, so no member can lock others out. Thread-safe.
 */
final class PeerConnectionLimiter<T> {
  private final int max;
  private final CloseableLock lock = new CloseableLock();

  /** By member name, oldest connection first. */
  private final Map<String, Deque<T>> open = new HashMap<>();

  private int count;

  PeerConnectionLimiter(int max) {
    this.max = max;
  }

  /** Adds a connection. If there are now too many, returns one to close, possibly the new one. */
  Optional<T> add(String member, T newest) {
    try (var _ = lock.acquire()) {
      open.computeIfAbsent(member, _ -> new ArrayDeque<>()).addLast(newest);
      if (++count <= max) return Optional.empty();
      Map.Entry<String, Deque<T>> most =
          open.entrySet().stream()
              .max(
                  Comparator.comparingInt(
                          (Map.Entry<String, Deque<T>> entry) -> entry.getValue().size())
                      .thenComparing(entry -> entry.getKey().equals(member)))
              .orElseThrow();
      T excess = most.getValue().getLast();
      removeFrom(most.getKey(), excess);
      return Optional.of(excess);
    }
  }

  /** Does nothing if the connection was already evicted. */
  void remove(String member, T closed) {
    try (var _ = lock.acquire()) {
      removeFrom(member, closed);
    }
  }

  private void removeFrom(String member, T closed) {
    Deque<T> own = open.get(member);
    if (own == null || !own.remove(closed)) return;
    count--;
    if (own.isEmpty()) open.remove(member);
  }
}
