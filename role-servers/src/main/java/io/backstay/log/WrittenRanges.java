package io.backstay.log;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Notes which ranges of 1 MiB were written since a moment. A write is noted before its data can be
 * read. So if a range is not noted after it was read, its data have not changed since that moment.
 */
public final class WrittenRanges {
  /** One bit for each range. Empty before the first {@link #begin}. */
  private volatile AtomicLongArray noted = new AtomicLongArray(0);

  /** Clears the notes. From now on, all writes after a later cut are noted. */
  public void begin(long volumeBytes) {
    long ranges = (volumeBytes >> Overlay.REGION_BITS) + 1;
    noted = new AtomicLongArray(Math.toIntExact(ranges / Long.SIZE + 1));
  }

  /** To be called after the range was read. Returns false if no writes are noted. */
  public boolean isWritten(long range) {
    AtomicLongArray now = noted;
    int word = (int) (range / Long.SIZE);
    return word < now.length() && (now.get(word) >>> range & 1) == 1;
  }

  /** The first noted range in {@code [first, end)}; {@code end} if there is none. */
  public long nextWritten(long first, long end) {
    AtomicLongArray now = noted;
    long mask = -1L << first;
    for (long word = first / Long.SIZE; word * Long.SIZE < end; word++, mask = -1) {
      // Writes to a part by which the volume has grown are not noted.
      if (word >= now.length()) return Math.max(first, word * Long.SIZE);
      long bits = now.get((int) word) & mask;
      if (bits != 0) return Math.min(end, word * Long.SIZE + Long.numberOfTrailingZeros(bits));
    }
    return end;
  }

  void note(long range) {
    AtomicLongArray now = noted;
    int word = (int) (range / Long.SIZE);
    if (word < now.length() && (now.get(word) >>> range & 1) == 0)
      now.accumulateAndGet(word, 1L << range, (before, bit) -> before | bit);
  }
}
