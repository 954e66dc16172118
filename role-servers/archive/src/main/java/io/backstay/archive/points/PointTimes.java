package io.backstay.archive.points;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.Point.Doubt;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Decides which times of a volume's points are certain (rule M4). If a storage server's system
 * clock is changed, the server cannot tell which time is correct. The server therefore records the
 * state of the clock with each cut, and this class evaluates the times on demand:
 *
 * <pre>
 *   clock as   set by 1 h    back again
 *   it was    |             |
 *   ----------|~~~~~~~~~~~~~|------------   it was set back: only the time between is uncertain
 *   ------~~~~|~~~~~~-----------------      it was not: one hour before and after is uncertain
 * </pre>
 *
 * <p>An uncertain point's true time lies between the earliest and the latest time that these clock
 * settings give. If a point has an earlier time than its predecessor, both are uncertain.
 *
 * <p>Points are grouped in blocks. Evaluating a block reads no other blocks, except those near a
 * clock change.
 */
final class PointTimes {
  /** A clock that has not been changed for this long is considered correct. */
  static final Duration BELIEVED_AFTER = Duration.ofHours(1);

  /** Maximum number of clock changes to consider in each direction, in case there are very many. */
  private static final int STRETCHES_MAX = 16;

  private final List<Block> blocks;
  private final List<Stretch> stretches = new ArrayList<>();
  private final List<List<Stretch>> rivals = new ArrayList<>();
  private final int[] stretchOf;

  /** For each block: the maximum lower time bound of all points before the block. */
  private final Instant[] before;

  /** For each block: the minimum upper time bound of all points in or after the block. */
  private final Instant[] certainFrom;

  /** For each block: the minimum lower time bound of all points in or after the block. */
  private final Instant[] possibleFrom;

  /**
   * Consecutive points with non-decreasing times and no clock change between them.
   *
   * @param set sum of all earlier clock changes
   * @param first time of the first point
   */
  record Block(Duration set, Instant first, Instant last, Supplier<List<Point>> points) {}

  /**
   * The points between two clock changes.
   *
   * @param set sum of all earlier clock changes
   * @param first time of the first point, according to a clock that is never adjusted
   */
  private record Stretch(Duration set, Instant first, Instant last) {
    boolean hasClockOf(Stretch other) {
      return set.minus(other.set).abs().compareTo(Cut.CLOCK_SET_MIN) < 0;
    }
  }

  /**
   * @param blocks sorted by gids
   */
  PointTimes(List<Block> blocks) {
    this.blocks = blocks;
    this.stretchOf = new int[blocks.size()];
    this.before = new Instant[blocks.size() + 1];
    this.certainFrom = new Instant[blocks.size() + 1];
    this.possibleFrom = new Instant[blocks.size() + 1];
    findStretches();
    findBounds();
  }

  /** The points of a block, with their time uncertainty. */
  List<Point> judged(int block) {
    return inOrder(byClocks(block), before[block], certainFrom[block + 1]);
  }

  /** The number of blocks up to the last point that is certainly at or before this time. */
  int blocksCertainlyUpTo(Instant time) {
    return BinarySearch.first(blocks.size(), block -> certainFrom[block].isAfter(time));
  }

  /** The number of blocks up to the last point that may be at or before this time. */
  int blocksPossiblyUpTo(Instant time) {
    return BinarySearch.first(blocks.size(), block -> possibleFrom[block].isAfter(time));
  }

  // ---- evidence from the clocks

  private void findStretches() {
    for (int i = 0; i < blocks.size(); i++) {
      Block block = blocks.get(i);
      Stretch here =
          new Stretch(block.set, block.first.minus(block.set), block.last.minus(block.set));
      boolean continues = !stretches.isEmpty() && stretches.getLast().hasClockOf(here);
      stretches.add(
          continues ? new Stretch(here.set, stretches.removeLast().first, here.last) : here);
      stretchOf[i] = stretches.size() - 1;
    }
    for (int i = 0; i < stretches.size(); i++) rivals.add(rivals(i));
  }

  private void findBounds() {
    before[0] = Instant.MIN;
    for (int i = 0; i < blocks.size(); i++) {
      before[i + 1] = before[i];
      certainFrom[i] = possibleFrom[i] = Instant.MAX;
      for (Doubt times : extremes(i)) {
        before[i + 1] = later(before[i + 1], times.earliest());
        certainFrom[i] = earlier(certainFrom[i], times.latest());
        possibleFrom[i] = earlier(possibleFrom[i], times.earliest());
      }
    }
    certainFrom[blocks.size()] = possibleFrom[blocks.size()] = Instant.MAX;
    for (int i = blocks.size() - 1; i >= 0; i--) {
      certainFrom[i] = earlier(certainFrom[i], certainFrom[i + 1]);
      possibleFrom[i] = earlier(possibleFrom[i], possibleFrom[i + 1]);
    }
  }

  /** The time ranges of some of the block's points, always including the earliest and latest. */
  private List<Doubt> extremes(int index) {
    Block block = blocks.get(index);
    int stretch = stretchOf[index];
    Stretch mine = stretches.get(stretch);
    boolean isLast = index + 1 == blocks.size() || stretchOf[index + 1] != stretch;
    Instant end = isLast ? block.last : blocks.get(index + 1).first;
    boolean isNearChange =
        stretch > 0 && !block.first.minus(block.set).isAfter(mine.first.plus(BELIEVED_AFTER))
            || stretch + 1 < stretches.size()
                && !end.minus(block.set).isBefore(mine.last.minus(BELIEVED_AFTER));
    if (isNearChange)
      return byClocks(index).stream().map(it -> new Doubt(it.earliest(), it.latest())).toList();
    return Stream.of(block.first, block.last)
        .map(time -> shown(new Doubt(time, time), time.minus(block.set), rivals.get(stretch)))
        .toList();
  }

  private List<Point> byClocks(int index) {
    Block block = blocks.get(index);
    List<Point> points = block.points.get();
    if (stretches.size() == 1) return points;
    return points.stream().map(point -> judged(point, block.set, stretchOf[index])).toList();
  }

  /** Earlier clock settings that were later restored, and so may be correct for this stretch. */
  private List<Stretch> rivals(int index) {
    return stretches.subList(Math.max(0, index - STRETCHES_MAX), index).stream()
        .filter(before -> !before.hasClockOf(stretches.get(index)) && isBehind(index, before))
        .toList();
  }

  private boolean isBehind(int index, Stretch clock) {
    int end = Math.min(stretches.size(), index + 1 + STRETCHES_MAX);
    return stretches.subList(index + 1, end).stream().anyMatch(clock::hasClockOf);
  }

  private boolean isBefore(int index, Stretch clock) {
    return stretches.subList(Math.max(0, index - STRETCHES_MAX), index).stream()
        .anyMatch(clock::hasClockOf);
  }

  private Point judged(Point point, Duration set, int index) {
    Stretch mine = stretches.get(index);
    Instant steady = point.time().minus(set);
    Instant until = point.unchangedUntil().minus(set);
    List<Stretch> possible = new ArrayList<>(rivals.get(index));
    if (index > 0 && !isBefore(index - 1, mine) && !steady.isAfter(mine.first.plus(BELIEVED_AFTER)))
      possible.add(stretches.get(index - 1));
    if (index + 1 < stretches.size()
        && !isBehind(index + 1, mine)
        && !until.isBefore(mine.last.minus(BELIEVED_AFTER))) possible.add(stretches.get(index + 1));
    Doubt times = shown(new Doubt(point.earliest(), point.latest()), steady, possible);
    return with(point, times.earliest(), times.latest());
  }

  /** Widens a time range to include the times that other clocks show at this moment. */
  private static Doubt shown(Doubt times, Instant steady, List<Stretch> clocks) {
    Instant earliest = times.earliest();
    Instant latest = times.latest();
    for (Stretch other : clocks) {
      earliest = earlier(earliest, steady.plus(other.set));
      latest = later(latest, steady.plus(other.set));
    }
    return new Doubt(earliest, latest);
  }

  private static Instant earlier(Instant one, Instant other) {
    return other.isBefore(one) ? other : one;
  }

  private static Instant later(Instant one, Instant other) {
    return other.isAfter(one) ? other : one;
  }

  // ---- evidence from the order of the points

  private static List<Point> inOrder(List<Point> points, Instant ofEarlier, Instant ofLater) {
    List<Point> judged = new ArrayList<>(points);
    Instant before = ofEarlier;
    for (int i = 0; i < points.size(); i++) {
      Point point = points.get(i);
      if (isFall(before, point.latest())) judged.set(i, with(point, point.earliest(), before));
      if (point.earliest().isAfter(before)) before = point.earliest();
    }
    Instant behind = ofLater;
    for (int i = points.size() - 1; i >= 0; i--) {
      Point point = points.get(i);
      if (isFall(point.earliest(), behind))
        judged.set(i, with(judged.get(i), behind, judged.get(i).latest()));
      if (isFall(point.unchangedUntil(), behind)) judged.set(i, notQuiet(judged.get(i)));
      if (point.latest().isBefore(behind)) behind = point.latest();
    }
    return judged;
  }

  private static boolean isFall(Instant from, Instant to) {
    return from.isAfter(to) && Duration.between(to, from).compareTo(Cut.CLOCK_SET_MIN) >= 0;
  }

  private static Point with(Point point, Instant earliest, Instant latest) {
    return point.with(
        point.quietUntil(),
        earliest.equals(latest) ? Optional.empty() : Optional.of(new Doubt(earliest, latest)));
  }

  /**
   * Clears the point's write-free period. Called if that period extends past a later point, so that
   * either its end or that point's time is wrong.
   */
  private static Point notQuiet(Point point) {
    return point.with(Optional.empty(), point.doubt());
  }
}
