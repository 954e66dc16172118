package io.backstay.archive.points;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.QuietTimeTracker.QuietReport;
import io.backstay.chain.Diff;
import io.backstay.chain.Snap;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/**
 * An image and the diffs that follow it without a gap. Its states are numbered by
 * <em>position</em>: 0 is the image, and n is the state after n diffs.
 *
 * @param branch all diffs of the branch
 * @param diffs the diffs of this chain, oldest first
 */
public record ImageChain(ImageRecord image, DiffList branch, DiffList diffs) {

  public static ImageChain of(ImageRecord image, DiffList stored) {
    DiffList applying = pendingApplyDiffs(image, stored);
    Snap reached = applying.snapAfterApplying(image.base().snap());
    return new ImageChain(
        image, stored, applying.concat(stored.longestChain(reached, Long.MAX_VALUE)));
  }

  /** The diffs that an unfinished apply has to write into the image. */
  static DiffList pendingApplyDiffs(ImageRecord image, DiffList stored) {
    return image
        .applying()
        .map(applying -> stored.longestChain(image.base().snap(), applying.to().gid()))
        .orElse(DiffList.NONE);
  }

  /** The first usable gid. Once an apply has started, the image cannot serve earlier states. */
  private long usableFrom() {
    return image.applying().map(applying -> applying.to().gid()).orElse(0L);
  }

  /** The image and diffs that make up the point at exactly this gid, if the chain has one. */
  Optional<PointRecipe> recipe(long gid) {
    if (gid < usableFrom()) return Optional.empty();
    DiffList made = branch.longestChain(image.base().snap(), gid);
    if (!made.snapAfterApplying(image.base().snap()).equals(Snap.clean(gid)))
      return Optional.empty();
    long sizeBytes = made.isEmpty() ? image.point().sizeBytes() : made.getLast().volumeBytes();
    return Optional.of(new PointRecipe(gid, image, made, sizeBytes));
  }

  /** The newest state of the chain, clean or dirty. */
  public Snap newestState() {
    return diffs.snapAfterApplying(image.base().snap());
  }

  /** All clean states, oldest first. */
  List<PointRange> ranges() {
    List<PointRange> ranges = new ArrayList<>();
    Snap reached = image.base().snap();
    if (reached.isClean() && image.applying().isEmpty()) ranges.add(new PointRange(this, 0, 1));
    int position = 1;
    for (DiffListSpan span : diffs.spans()) {
      Diff first = span.getFirst().diff();
      long firstGid = Math.max(usableFrom(), first.isClean() ? reached.end() : first.to().end());
      int skipped = span.countEndingUpTo(firstGid - 1);
      if (skipped < span.size())
        ranges.add(new PointRange(this, position + skipped, position + span.size()));
      position += span.size();
      reached = DiffList.snapAfterApplying(reached, span);
    }
    return ranges;
  }

  /** The positions of all clean states. */
  public BitSet pointPositions() {
    BitSet positions = new BitSet();
    for (PointRange range : ranges()) positions.set(range.from(), range.to());
    return positions;
  }

  /** The gid of the newest clean state. */
  public Optional<Long> lastPointGid() {
    return ranges().reversed().stream().findFirst().map(range -> range.gid(range.size() - 1));
  }

  Cut cut(int position) {
    return position == 0 ? image.base().end() : diffs.get(position - 1).end();
  }

  public long gid(int position) {
    return position == 0 ? image.point().gid() : cut(position).gid();
  }

  Instant time(int position) {
    return position == 0 ? image.point().time() : cut(position).time();
  }

  /**
   * The points at a range of positions, which must be clean states.
   *
   * @param quiet the storage server's report that nothing was written after its newest cut
   */
  List<Point> points(int from, int to, Optional<QuietReport> quiet) {
    List<Point> points = new ArrayList<>();
    Optional<StoredDiff> next =
        to <= diffs.size() ? Optional.of(diffs.get(to - 1)) : Optional.empty();
    Optional<Instant> until = quietAfter(to - 1, quiet);
    for (int position = to - 1; position >= from; position--) {
      Optional<StoredDiff> leading =
          position == 0 ? Optional.empty() : Optional.of(diffs.get(position - 1));
      Cut cut = leading.map(StoredDiff::end).orElse(image.base().end());
      if (position < to - 1) until = quietAfter(cut, next.orElseThrow(), until);
      Point point = leading.isEmpty() ? image.point() : point(leading.get(), next);
      points.add(
          timed(point, until.map(cut::addClockCorrections), timeRange(point, position, next)));
      next = leading;
    }
    return points.reversed();
  }

  private static Point point(StoredDiff leading, Optional<StoredDiff> next) {
    Cut cut = leading.end();
    return new Point(
        cut.gid(),
        cut.time(),
        cut.label(),
        true,
        leading.volumeBytes(),
        leading.fileBytes(),
        leading.proof(),
        next.isEmpty() ? cut.explicit() : !next.get().diff().mergeable(),
        Optional.empty());
  }

  /** After a crash, several cuts carry the restart time, which is correct only for the last. */
  private Optional<Point.TimeRange> timeRange(
      Point point, int position, Optional<StoredDiff> next) {
    return next.filter(diff -> diff.sharesTime() && diff.begin().gid() == point.gid())
        .map(_ -> cut(Math.max(0, position - 1)).time())
        .filter(before -> before.isBefore(point.time()))
        .map(before -> new Point.TimeRange(before, point.time()));
  }

  private static Point timed(
      Point point, Optional<Instant> until, Optional<Point.TimeRange> timeRange) {
    return point.withTimeBounds(until.filter(time -> time.isAfter(point.time())), timeRange);
  }

  /**
   * The end of the write-free period after this state. The time comes from the first write before
   * the next cut, or from a storage server's report, and is based on a clock that is never set
   * back.
   */
  private Optional<Instant> quietAfter(int position, Optional<QuietReport> quiet) {
    Optional<Instant> until = Optional.empty();
    for (int at = position; at < diffs.size(); ) {
      DiffListSpan rest = diffs.spanFromIndex(at);
      // If the next diff starts before this cut, it does not record the first write after the cut.
      if (rest.getFirst().begin().gid() != cut(at).gid()) return until;
      long lsid = rest.getFirst().begin().lsid();
      int idle =
          !rest.getFirst().hasNoWrites()
              ? 0
              : BinarySearch.firstMatch(rest.size(), i -> rest.get(i).end().lsid() != lsid);
      if (idle > 0) until = rest.get(idle - 1).quietUntil();
      if (idle < rest.size()) return orElse(rest.get(idle).quietUntil(), until);
      at += idle;
    }
    Cut last = cut(diffs.size());
    return orElse(
        quiet
            .filter(report -> report.session() == last.session() && report.gid() == last.gid())
            .map(report -> last.removeClockCorrections(report.at())),
        until);
  }

  /** Like the method above, but reuses the known result for the next state. */
  private static Optional<Instant> quietAfter(
      Cut cut, StoredDiff next, Optional<Instant> afterNext) {
    if (next.begin().gid() != cut.gid()) return Optional.empty();
    return next.hasNoWrites() ? orElse(afterNext, next.quietUntil()) : next.quietUntil();
  }

  private static Optional<Instant> orElse(Optional<Instant> first, Optional<Instant> second) {
    return first.isPresent() ? first : second;
  }
}
