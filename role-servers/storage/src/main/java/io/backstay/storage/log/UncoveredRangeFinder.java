package io.backstay.storage.log;

import java.util.ArrayList;
import java.util.List;

/** Finds the gaps in a range. The caller adds the existing parts in order. */
final class UncoveredRangeFinder {
  /** A missing part of the volume: start inclusive, end exclusive. */
  record Gap(long start, long end) {
    int lengthBytes() {
      return (int) (end - start);
    }
  }

  private final long end;
  private final List<Gap> gaps = new ArrayList<>(1);
  private long position;

  UncoveredRangeFinder(long start, long end) {
    this.position = start;
    this.end = end;
  }

  void markCovered(long from, long to) {
    if (from > position) gaps.add(new Gap(position, from));
    position = to;
  }

  List<Gap> finish() {
    if (position < end) gaps.add(new Gap(position, end));
    return gaps;
  }
}
