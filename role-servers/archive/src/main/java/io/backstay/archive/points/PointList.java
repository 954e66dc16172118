package io.backstay.archive.points;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.QuietTimeTracker.QuietReport;
import io.backstay.model.Point;
import java.time.Duration;
import java.time.Instant;
import java.util.AbstractList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * All points of a volume, sorted by gid. Points are computed on demand, so only their ranges are
 * kept in memory. Immutable.
 */
final class PointList {
  private final List<PointRange> ranges;

  /** The index of each range's first point, followed by the number of points. */
  private final int[] starts;

  private final ClockChangeEvaluator times;

  /**
   * @param quiet the storage server's report that nothing was written after its newest cut
   * @param mirrored whether the log may be missing writes, and so cannot prove that a period was
   *     write-free
   */
  PointList(List<PointRange> ranges, Optional<QuietReport> quiet, boolean mirrored) {
    this.ranges = ranges;
    this.starts = new int[ranges.size() + 1];
    for (int i = 0; i < ranges.size(); i++) starts[i + 1] = starts[i] + ranges.get(i).size();
    this.times =
        new ClockChangeEvaluator(
            ranges.stream().map(range -> block(range, quiet, mirrored)).toList());
  }

  private static ClockChangeEvaluator.MonotonicSpan block(
      PointRange range, Optional<QuietReport> quiet, boolean mirrored) {
    ImageChain chain = range.chain();
    return new ClockChangeEvaluator.MonotonicSpan(
        chain.cut(range.from()).clockSet().orElse(Duration.ZERO),
        chain.time(range.from()),
        chain.time(range.to() - 1),
        () -> {
          List<Point> points = chain.points(range.from(), range.to(), quiet);
          if (mirrored)
            points.replaceAll(point -> point.withTimeBounds(Optional.empty(), point.timeRange()));
          return points;
        });
  }

  int size() {
    return starts[ranges.size()];
  }

  List<PointRange> ranges() {
    return ranges;
  }

  private int rangeOf(int index) {
    return BinarySearch.firstMatch(ranges.size(), range -> starts[range + 1] > index);
  }

  long gid(int index) {
    int range = rangeOf(index);
    return ranges.get(range).gid(index - starts[range]);
  }

  ImageRecord image(int index) {
    return ranges.get(rangeOf(index)).chain().image();
  }

  /** The number of points up to and including this gid. */
  int countUpTo(long gid) {
    int range = BinarySearch.firstMatch(ranges.size(), i -> ranges.get(i).gid(0) > gid) - 1;
    return range < 0 ? 0 : starts[range] + ranges.get(range).countUpTo(gid);
  }

  /** The index of the point with this gid; negative if there is none. */
  int indexOf(long gid) {
    int index = countUpTo(gid) - 1;
    return index >= 0 && gid(index) == gid ? index : -1;
  }

  /** The index just past the last point that is certainly at or before this time. */
  int endOfCertainlyUpTo(Instant time) {
    return starts[times.spansCertainlyUpTo(time)];
  }

  /** An index before which all points are earlier than this time. */
  int startOfPossiblyFrom(Instant time) {
    int range = 0;
    while (range < ranges.size() && ranges.get(range).last().time().isBefore(time)) range++;
    return starts[range];
  }

  /** The index just past the last point that may be at or before this time. */
  int endOfPossiblyUpTo(Instant time) {
    return starts[times.spansPossiblyUpTo(time)];
  }

  /**
   * Returns the points as a list. The list caches the last range used, so it is not thread-safe.
   *
   * @param hidden sorted indexes of the points to leave out
   */
  List<Point> view(int[] hidden) {
    return new AbstractList<>() {
      private int range = -1;
      private List<Point> points = List.of();

      @Override
      public int size() {
        return PointList.this.size() - hidden.length;
      }

      @Override
      public Point get(int visible) {
        Objects.checkIndex(visible, size());
        int index = visible + BinarySearch.firstMatch(hidden.length, i -> hidden[i] - i > visible);
        if (range < 0 || index < starts[range] || index >= starts[range + 1]) {
          points = times.resolve(rangeOf(index));
          range = rangeOf(index);
        }
        return points.get(index - starts[range]);
      }
    };
  }
}
