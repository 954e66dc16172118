package io.backstay.archive.points;

import io.backstay.model.Cut;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Consecutive points of a chain, at positions {@code [from, to)}. A range is either the image
 * alone, or the end states of some diffs in one {@link io.backstay.archive.diffs.DiffListSpan}.
 */
record PointRange(ImageChain chain, int from, int to) {
  int size() {
    return to - from;
  }

  long gid(int index) {
    return chain.gid(from + index);
  }

  Cut cut(int index) {
    return chain.cut(from + index);
  }

  Cut first() {
    return cut(0);
  }

  Cut last() {
    return cut(size() - 1);
  }

  int countUpTo(long gid) {
    if (from == 0) return gid(0) <= gid ? 1 : 0;
    return Math.clamp(chain.diffs().countEndingUpTo(gid) + 1L - from, 0, size());
  }

  private PointRange limit(int count) {
    return new PointRange(chain, from, from + count);
  }

  PointRange dropFirst(int count) {
    return new PointRange(chain, from + count, to);
  }

  /** The points of several chains, sorted by gid. A shared point is taken from the first chain. */
  static List<PointRange> union(List<ImageChain> chains) {
    List<Deque<PointRange>> rests = new ArrayList<>();
    for (ImageChain chain : chains) rests.add(new ArrayDeque<>(chain.ranges()));
    List<PointRange> union = new ArrayList<>();
    for (rests.removeIf(Deque::isEmpty); !rests.isEmpty(); rests.removeIf(Deque::isEmpty)) {
      PointRange next = rests.getFirst().peek();
      for (Deque<PointRange> rest : rests) if (rest.peek().gid(0) < next.gid(0)) next = rest.peek();
      int count = next.size();
      for (Deque<PointRange> rest : rests) count = Math.min(count, next.countAheadOf(rest.peek()));
      union.add(next.limit(count));
      for (Deque<PointRange> rest : rests) {
        if (rest.peek().gid(0) != next.gid(0)) continue;
        PointRange left = rest.pop().dropFirst(count);
        if (left.size() > 0) rest.push(left);
      }
    }
    return union;
  }

  /** How many of this range's points precede the first point unique to the other range. */
  private int countAheadOf(PointRange other) {
    if (other.gid(0) != gid(0)) return countUpTo(other.gid(0) - 1);
    // Each diff is in only one segment, so ranges that start with the same diff also continue with
    // the same diffs.
    boolean isSame =
        from > 0
            && other.from > 0
            && chain.diffs().get(from - 1).equals(other.chain.diffs().get(other.from - 1));
    return isSame ? other.size() : 1;
  }
}
