package io.backstay.net;

import io.backstay.platform.CloseableLock;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/** Limits one member's share of a memory pool across all its connections. Thread-safe. */
final class PeerMemoryQuota {
  private final long bytesMax;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, Long> bytes = new HashMap<>();
  private final Set<Runnable> waiting = new LinkedHashSet<>();

  PeerMemoryQuota(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  /**
   * Claims bytes from the member's quota. This always succeeds if the member holds no other claim.
   * On failure, {@code onReleased} is called once, when a retry may succeed. The callback must not
   * block.
   */
  boolean tryAcquire(String member, int wantedBytes, Runnable onReleased) {
    return tryAcquire(member, wantedBytes, 0, onReleased);
  }

  /** Like the method above, but succeeds only if {@code spareBytes} of the quota remain free. */
  boolean tryAcquire(String member, int wantedBytes, int spareBytes, Runnable onReleased) {
    try (var _ = lock.acquire()) {
      long before = bytes.getOrDefault(member, 0L);
      if (before > 0 && before + wantedBytes + spareBytes > bytesMax) {
        waiting.add(onReleased);
        return false;
      }
      bytes.put(member, before + wantedBytes);
      return true;
    }
  }

  void release(String member, int takenBytes) {
    ArrayDeque<Runnable> woken;
    try (var _ = lock.acquire()) {
      bytes.computeIfPresent(
          member, (_, before) -> before == takenBytes ? null : before - takenBytes);
      if (waiting.isEmpty()) return;
      woken = new ArrayDeque<>(waiting);
      waiting.clear();
    }
    woken.forEach(Runnable::run);
  }
}
