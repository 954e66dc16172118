package io.backstay.storage.log;

import java.util.ArrayList;
import java.util.List;

/** Finds the gaps in a range. The caller adds the existing parts in order. */
final class Gaps {
  /** A missing part of the volume: start inclusive, end exclusive. */
  record Gap(long start, long end) {
    int lengthBytes() {
      return (int) (end - start);
    }
  }

  private final long end;
  private final List<Gap> found = new ArrayList<>(1);
  private long at;

  Gaps(long start, long end) {
    this.at = start;
    this.end = end;
  }

  void covered(long from, long to) {
    if (from > at) found.add(new Gap(at, from));
    at = to;
  }

  List<Gap> rest() {
    if (at < end) found.add(new Gap(at, end));
    return found;
  }
}
