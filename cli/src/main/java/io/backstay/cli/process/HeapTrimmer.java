package io.backstay.cli.process;

import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import java.time.Duration;

/**
 * Keeps the heap close to the size of its live objects, regardless of the heap limit. Without this
 * class, the serial collector would delay its first full collection until garbage reached the
 * limit, which is gigabytes on a large host.
 */
final class HeapTrimmer {
  /** A heap smaller than this is left alone. */
  private static final long SMALL_BYTES = 96 << 20;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /**
   * A large heap that has stopped growing is collected at this interval, because the work that
   * needed it may have finished.
   */
  private static final Duration LARGE_HEAP_INTERVAL = Duration.ofMinutes(5);

  private final Env env;
  private long trimmedBytes;
  private long trimmedNanos;

  HeapTrimmer(Env env) {
    this.env = env;
  }

  /** Runs until the process exits. */
  void start() {
    trimmedNanos = env.nanoTime();
    new PeriodicTask(env, "trim the heap", POLL_INTERVAL, this::trimIfDue).start();
  }

  private void trimIfDue() {
    Runtime runtime = Runtime.getRuntime();
    Duration since = Duration.ofNanos(env.nanoTime() - trimmedNanos);
    if (!isDue(runtime.totalMemory(), trimmedBytes, since)) return;
    runtime.gc();
    trimmedBytes = runtime.totalMemory();
    trimmedNanos = env.nanoTime();
  }

  /**
   * @param trimmedBytes size of the heap after the last full collection
   * @param since time since that collection
   */
  static boolean isDue(long heapBytes, long trimmedBytes, Duration since) {
    return heapBytes > SMALL_BYTES
        && (heapBytes > trimmedBytes + trimmedBytes / 2
            || since.compareTo(LARGE_HEAP_INTERVAL) > 0);
  }
}
