package io.backstay.storage.log;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Maps each range of the volume to the tail entry that has its newest data. Ranges never overlap: a
 * newer entry replaces parts of older ones.
 *
 * <p>This class is used at the start and end of each write, so it must be fast. The ranges of one
 * region of the volume are in one sorted array. A range that crosses regions appears in each
 * region's array.
 *
 * <pre>
 *   region 7  | 0 4K : entry 12 | 64K 68K : entry 3 |             a few ranges, for random writes
 *   region 8  | 0 1M : entry 14 |
 * </pre>
 *
 * <p>Not thread-safe: {@link LogTail} guards it.
 */
final class TailIndex {
  /** Regions of 1 MiB. A write record touches at most two of them. */
  static final int REGION_BITS = 20;

  /** Receives the parts of a range in order. Any part not reported is on the data device. */
  interface ExtentVisitor {
    void visit(long start, long end, TailEntry entry);
  }

  /**
   * The parts of a range that are in the tail.
   *
   * @param missing the missing parts, in order
   * @param end the highest entry number in the range, plus one; 0 if the range has no entries
   */
  record ReadResult(List<UncoveredRangeFinder.Gap> missing, long end) {}

  private static final ByteBuffer ZEROES = ByteBuffer.allocateDirect(1 << 16);

  /** Non-empty regions, by region number. */
  private final Map<Long, Region> regions = new HashMap<>();

  private final List<WrittenRangeTracker> trackers = new ArrayList<>(2);

  /** The ranges of a region in order, each with the entry that has its newest data. */
  private static final class Region {
    private long[] starts = new long[4];
    private long[] ends = new long[4];
    private TailEntry[] entries = new TailEntry[4];
    private int count;

    /** Index of the first range that ends after this position. */
    private int firstEndingAfter(long place) {
      int found = Arrays.binarySearch(ends, 0, count, place);
      return found < 0 ? -found - 1 : found + 1;
    }

    void put(long start, long end, TailEntry entry) {
      int from = firstEndingAfter(start);
      int to = from;
      while (to < count && starts[to] < end) to++;
      boolean before = from < to && starts[from] < start;
      boolean behind = from < to && ends[to - 1] > end;
      TailEntry last = behind ? entries[to - 1] : null;
      long lastEnd = behind ? ends[to - 1] : 0;
      int at = before ? from + 1 : from;
      move(to, at + (behind ? 2 : 1));
      if (before) ends[from] = start;
      set(at, start, end, entry);
      if (behind) set(at + 1, end, lastEnd, last);
    }

    private void set(int at, long start, long end, TailEntry entry) {
      starts[at] = start;
      ends[at] = end;
      entries[at] = entry;
    }

    /** Moves the ranges at index {@code from} and above so that they start at index {@code to}. */
    private void move(int from, int to) {
      if (from == to) return;
      int moved = count - from;
      if (to + moved > starts.length) enlarge(Math.max(2 * starts.length, to + moved));
      System.arraycopy(starts, from, starts, to, moved);
      System.arraycopy(ends, from, ends, to, moved);
      System.arraycopy(entries, from, entries, to, moved);
      for (int free = to + moved; free < count; free++) entries[free] = null;
      count = to + moved;
    }

    private void enlarge(int length) {
      starts = Arrays.copyOf(starts, length);
      ends = Arrays.copyOf(ends, length);
      entries = Arrays.copyOf(entries, length);
    }

    void remove(long start, long end, long number) {
      int at = firstEndingAfter(start);
      int kept = at;
      for (; at < count && starts[at] < end; at++)
        if (entries[at].number() != number) set(kept++, starts[at], ends[at], entries[at]);
      move(at, kept);
    }

    void forEachExtent(long start, long end, ExtentVisitor into) {
      for (int at = firstEndingAfter(start); at < count && starts[at] < end; at++)
        into.visit(Math.max(start, starts[at]), Math.min(end, ends[at]), entries[at]);
    }
  }

  private static long region(long place) {
    return place >> REGION_BITS;
  }

  /** Starts tracking which ranges are written. */
  WrittenRangeTracker trackWrites() {
    WrittenRangeTracker ranges = new WrittenRangeTracker();
    trackers.add(ranges);
    return ranges;
  }

  void put(TailEntry entry) {
    for (long region = region(entry.offset()); region <= region(entry.endOffset() - 1); region++) {
      for (int i = 0; i < trackers.size(); i++) trackers.get(i).markWritten(region);
      long start = Math.max(entry.offset(), region << REGION_BITS);
      long end = Math.min(entry.endOffset(), region + 1 << REGION_BITS);
      regions.computeIfAbsent(region, _ -> new Region()).put(start, end, entry);
    }
  }

  /** Removes an entry whose data is on the data device. */
  void remove(TailEntry entry) {
    for (long number = region(entry.offset()); number <= region(entry.endOffset() - 1); number++) {
      Region region = regions.get(number);
      if (region == null) continue;
      region.remove(entry.offset(), entry.endOffset(), entry.number());
      if (region.count == 0) regions.remove(number);
    }
  }

  /** Lists the parts of the range that are in the tail. An entry may have several parts. */
  void forEachExtent(long start, long end, ExtentVisitor into) {
    if (regions.isEmpty()) return;
    for (long number = region(start); number <= region(end - 1); number++) {
      Region region = regions.get(number);
      if (region != null) region.forEachExtent(start, end, into);
    }
  }

  /**
   * The first position in {@code [start, end)} that contains written data; {@code end} if there is
   * none. Even for a long range, the search is bounded by the number of regions in the tail.
   */
  long nextWrittenOffset(long start, long end) {
    long[] first = {end};
    ExtentVisitor writes =
        (from, _, entry) -> {
          if (entry.kind() == TailEntry.Kind.WRITE) first[0] = Math.min(first[0], from);
        };
    if (region(end - start) < regions.size()) forEachExtent(start, end, writes);
    else for (Region region : regions.values()) region.forEachExtent(start, end, writes);
    return first[0];
  }

  /**
   * Copies the parts of a range that are in the tail.
   *
   * @param into filled starting at its position, which is left unchanged
   */
  ReadResult read(long offset, ByteBuffer into, TailMemory memory) {
    long end = offset + into.remaining();
    int base = into.position();
    UncoveredRangeFinder gaps = new UncoveredRangeFinder(offset, end);
    long[] newest = {0};
    forEachExtent(
        offset,
        end,
        (from, to, entry) -> {
          gaps.markCovered(from, to);
          newest[0] = Math.max(newest[0], entry.number() + 1);
          int at = base + (int) (from - offset);
          int length = (int) (to - from);
          if (entry.kind() == TailEntry.Kind.DISCARD) {
            fillZero(into, at, length);
          } else {
            memory.forEachSlice(
                entry.lsid(),
                from - entry.offset(),
                length,
                (distance, part) -> into.put(at + distance, part, 0, part.remaining()));
          }
        });
    return new ReadResult(gaps.finish(), newest[0]);
  }

  private static void fillZero(ByteBuffer into, int from, int length) {
    for (int done = 0; done < length; done += ZEROES.capacity()) {
      into.put(from + done, ZEROES, 0, Math.min(ZEROES.capacity(), length - done));
    }
  }
}
