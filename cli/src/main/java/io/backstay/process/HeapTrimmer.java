package io.backstay.process;

import io.backstay.seam.Time;
import java.time.Duration;

/**
 * Keeps the heap as small as its live objects allow, however high its limit is (rule G5). The
 * serial collector would otherwise let garbage pile up to the limit before its first full
 * collection: gigabytes on a large host.
 */
final class HeapTrimmer {
  /** A smaller heap is left alone. */
  private static final long SMALL_BYTES = 96 << 20;

  private static final Duration LOOK_EVERY = Duration.ofMillis(500);

  /** A large heap that no longer grows is collected this often, because its work may be over. */
  private static final Duration LARGE_EVERY = Duration.ofMinutes(5);

  private final Time time;

  HeapTrimmer(Time time) {
    this.time = time;
  }

  /** Never returns while the process lives. */
  void run() {
    Runtime runtime = Runtime.getRuntime();
    long trimmedBytes = 0;
    long trimmedNanos = time.nanos();
    try {
      while (true) {
        time.sleep(LOOK_EVERY);
        Duration since = Duration.ofNanos(time.nanos() - trimmedNanos);
        if (!isDue(runtime.totalMemory(), trimmedBytes, since)) continue;
        runtime.gc();
        trimmedBytes = runtime.totalMemory();
        trimmedNanos = time.nanos();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * @param trimmedBytes size of the heap after the last full collection
   * @param since time since then
   */
  static boolean isDue(long heapBytes, long trimmedBytes, Duration since) {
    return heapBytes > SMALL_BYTES
        && (heapBytes > trimmedBytes + trimmedBytes / 2 || since.compareTo(LARGE_EVERY) > 0);
  }
}
