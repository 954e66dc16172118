package io.backstay.archive.export;

import io.backstay.platform.CloseableLock;
import java.util.LinkedHashMap;
import java.util.Optional;

/**
 * Cache of {@link ChangeMap} pages, shared by all exports of a process. When the cache is full, the
 * least recently used page is evicted. The page remains in its file.
 */
final class ChangeMapCache {
  /** 4 MiB, enough to track changes in 126 GiB. */
  static final int PAGES_MAX = 1024;

  private record PageKey(ChangeMap map, int number) {}

  private final int pagesMax;
  private final CloseableLock lock = new CloseableLock();

  /** The most recently used page is at the end. */
  private final LinkedHashMap<PageKey, long[]> pages = new LinkedHashMap<>(64, 0.75f, true);

  ChangeMapCache(int pagesMax) {
    this.pagesMax = pagesMax;
  }

  Optional<long[]> get(ChangeMap map, int number) {
    try (var _ = lock.acquire()) {
      return Optional.ofNullable(pages.get(new PageKey(map, number)));
    }
  }

  void put(ChangeMap map, int number, long[] page) {
    try (var _ = lock.acquire()) {
      pages.put(new PageKey(map, number), page);
      if (pages.size() > pagesMax) pages.pollFirstEntry();
    }
  }

  int size() {
    try (var _ = lock.acquire()) {
      return pages.size();
    }
  }

  void invalidate(ChangeMap map) {
    try (var _ = lock.acquire()) {
      pages.keySet().removeIf(key -> key.map.equals(map));
    }
  }
}
