package io.backstay.archive.images;

import io.backstay.platform.CloseableLock;
import java.io.IOException;
import java.util.LinkedHashMap;

/** Looks up ranges in a sidecar, using a cache of at most 1 MiB. Thread-safe. */
final class SidecarReader {
  /** How many windows and maps to cache: enough for 4 GiB of data and 512 GiB of holes. */
  private static final int CACHED = 32;

  private final ImageSidecar sidecar;
  private final long ranges;
  private final CloseableLock lock = new CloseableLock();

  /** Keyed by first range, with the most recently used last. */
  private final LinkedHashMap<Long, Window> windows = new LinkedHashMap<>(16, 0.75f, true);

  private final LinkedHashMap<Long, HoleMap> maps = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * Adjacent entries and their map. The map is read first and an apply writes it last, so every
   * entry that the map refers to is up to date.
   */
  private record Window(HoleMap map, SidecarSlots entries) {
    ImageSidecar.RangeChecksums get(long range) throws SidecarDamagedException {
      return map.isHole(range)
          ? ImageSidecar.RangeChecksums.EMPTY
          : ImageSidecar.RangeChecksums.of(entries, range);
    }

    boolean isZero(long range) {
      return map.isHole(range) || entries.isValid(range) && entries.slot(range).getInt(0) == 0;
    }
  }

  SidecarReader(ImageSidecar sidecar, long ranges) {
    this.sidecar = sidecar;
    this.ranges = ranges;
  }

  /** The first range in {@code [first, end)} with data or a damaged record; {@code end} if none. */
  long nextData(long first, long end) throws IOException {
    for (long range = first; range < end; ) {
      try (var _ = lock.acquire()) {
        long next = mapOf(range).skipHoles(range);
        if (next == range) {
          Window window = windowOf(range);
          long stop = Math.min(end, window.entries.end());
          while (next < stop && window.isZero(next)) next++;
          if (next < stop) return next;
        }
        range = next;
      }
    }
    return end;
  }

  ImageSidecar.RangeChecksums get(long range) throws IOException {
    try (var _ = lock.acquire()) {
      if (mapOf(range).isHole(range)) return ImageSidecar.RangeChecksums.EMPTY;
      try {
        return windowOf(range).get(range);
      } catch (SidecarDamagedException once) {
        // An apply or a heal may have changed the map during the read.
        maps.remove(range - range % HoleMap.RANGES);
        windows.remove(range - range % ImageSidecar.ENTRIES_MAX);
        return windowOf(range).get(range);
      }
    }
  }

  private HoleMap mapOf(long range) throws IOException {
    long first = range - range % HoleMap.RANGES;
    HoleMap known = maps.get(first);
    return known != null ? known : cached(maps, first, sidecar.readHoleMap(first));
  }

  private Window windowOf(long range) throws IOException {
    long first = range - range % ImageSidecar.ENTRIES_MAX;
    Window known = windows.get(first);
    if (known != null) return known;
    HoleMap map = mapOf(range);
    SidecarSlots entries =
        sidecar.readEntries(first, Math.min(ranges, first + ImageSidecar.ENTRIES_MAX));
    return cached(windows, first, new Window(map, entries));
  }

  private static <T> T cached(LinkedHashMap<Long, T> cache, long first, T read) {
    cache.put(first, read);
    if (cache.size() > CACHED) cache.pollFirstEntry();
    return read;
  }
}
