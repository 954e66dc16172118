package io.backstay.storage.log;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Tracks which 1 MiB ranges have been written since a given moment. A write is recorded before its
 * data becomes readable, so a range that is still unmarked after a read has not changed since that
 * moment.
 */
public final class WrittenRangeTracker {
  /** One bit for each range. Empty before the first {@link #reset}. */
  private volatile AtomicLongArray bitmap = new AtomicLongArray(0);

  /** Clears the marks. For any cut made after this call, all writes after the cut are recorded. */
  public void reset(long volumeBytes) {
    long ranges = (volumeBytes >> TailIndex.REGION_BITS) + 1;
    bitmap = new AtomicLongArray(Math.toIntExact(ranges / Long.SIZE + 1));
  }

  /** Whether a write to the range was recorded. Call after reading the range. */
  public boolean isWritten(long range) {
    AtomicLongArray now = bitmap;
    int word = (int) (range / Long.SIZE);
    return word < now.length() && (now.get(word) >>> range & 1) == 1;
  }

  /** The first marked range in {@code [first, end)}; {@code end} if there is none. */
  public long nextWritten(long first, long end) {
    AtomicLongArray now = bitmap;
    long mask = -1L << first;
    for (long word = first / Long.SIZE; word * Long.SIZE < end; word++, mask = -1) {
      // Writes to space added by a resize are not tracked.
      if (word >= now.length()) return Math.max(first, word * Long.SIZE);
      long bits = now.get((int) word) & mask;
      if (bits != 0) return Math.min(end, word * Long.SIZE + Long.numberOfTrailingZeros(bits));
    }
    return end;
  }

  void markWritten(long range) {
    AtomicLongArray now = bitmap;
    int word = (int) (range / Long.SIZE);
    if (word < now.length() && (now.get(word) >>> range & 1) == 0)
      now.accumulateAndGet(word, 1L << range, (before, bit) -> before | bit);
  }
}
