package io.backstay.archive.points;

import io.backstay.archive.diffs.BinarySearch;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.QuietTimeTracker.QuietReport;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;

/**
 * The currently restorable points of a volume, each with the image and the diffs that it needs.
 * Immutable. The returned lists compute their points on demand, so they need little memory unless
 * copied. Any method may fail with {@link java.io.UncheckedIOException}.
 */
public final class RestorablePoints {
  /** A refusal message lists up to twice this many nearby points. */
  private static final int NEAR = 3;

  private final String volume;

  /** Sorted with the newest image first, because that image needs the fewest diffs. */
  private final List<ImageChain> chains;

  /** Includes recently deleted points whose data is still stored. */
  private final PointList all;

  /** The sorted indexes of the deleted points. */
  private final int[] deleted;

  private final Optional<Point> newest;

  /**
   * @param chains the chains of all the volume's images
   * @param mirrored whether clients also write to a second storage server. While the first server
   *     is offline, writes go only to the second, so the first server's log lacks them
   * @param deleted gids of points that an operator deleted
   */
  RestorablePoints(
      String volume,
      List<ImageChain> chains,
      Optional<QuietReport> quiet,
      boolean mirrored,
      Set<Long> deleted) {
    this.volume = volume;
    this.chains =
        chains.stream()
            .sorted(
                Comparator.comparingLong((ImageChain chain) -> chain.image().serial()).reversed())
            .toList();
    // As soon as an apply begins, earlier points are gone, even if an older image still exists.
    long oldest = oldest();
    List<PointRange> ranges =
        PointRange.union(this.chains).stream()
            .map(range -> range.dropFirst(range.countUpTo(oldest - 1)))
            .filter(range -> range.size() > 0)
            .toList();
    this.all = new PointList(ranges, quiet, mirrored);
    this.deleted = deleted.stream().mapToInt(all::indexOf).filter(i -> i >= 0).sorted().toArray();
    this.newest = points().reversed().stream().findFirst();
  }

  private long oldest() {
    return chains.stream()
        .flatMap(chain -> chain.image().applying().stream())
        .mapToLong(applying -> applying.to().gid())
        .max()
        .orElse(0);
  }

  public List<ImageChain> chains() {
    return chains;
  }

  /** The points that users see, oldest first. The list is not thread-safe. */
  public List<Point> points() {
    return all.view(deleted);
  }

  /** The visible points, plus deleted points that can still be undeleted. */
  public List<Point> pointsIncludingDeleted() {
    return all.view(new int[0]);
  }

  /** The visible points between two gids, inclusive, oldest first. */
  public List<Point> betweenGids(long fromGid, long toGid) {
    int from = countBefore(fromGid);
    return points().subList(from, Math.max(from, visible(all.countUpTo(toGid))));
  }

  /**
   * The candidates for the point at a given time, oldest first: the last point that is certainly at
   * or before that time, the next point, and all later points that may be at or before that time.
   *
   * @param max the maximum number to return; if there are more, some in the middle are omitted
   */
  public List<Point> candidatesForTime(Instant time, int max) {
    List<Point> points = points();
    int next = visible(all.endOfCertainlyUpTo(time));
    while (next > 0 && points.get(next - 1).latestPossibleTime().isAfter(time)) next--;
    List<Point> found =
        new ArrayList<>(points.subList(Math.max(0, next - 1), Math.min(next + 1, points.size())));
    // A point's uncertainty may reach back to the time of the previous point, so include one more.
    int end = Math.min(visible(all.endOfPossiblyUpTo(time)) + 1, points.size());
    for (int i = next + 1; i < end; i++) {
      if (points.get(i).earliestPossibleTime().isAfter(time)) continue;
      if (found.size() == max) found.removeLast();
      found.add(points.get(i));
    }
    return found;
  }

  /** The points in a span of time, at least one on either side if possible, and maybe more. */
  List<Point> covering(Instant from, Instant to) {
    List<Point> points = points();
    int begin = visible(all.startOfPossiblyFrom(from));
    int end = Math.min(visible(all.endOfPossiblyUpTo(to)) + 1, points.size());
    return points.subList(Math.clamp(begin - 1L, 0, end), end);
  }

  /** The ranges of {@link #pointsIncludingDeleted}. */
  List<PointRange> ranges() {
    return all.ranges();
  }

  public Optional<Point> newest() {
    return newest;
  }

  /** The point with this gid, even if it is deleted. */
  public Optional<Point> findIncludingDeleted(long gid) {
    return newestUpTo(gid).filter(point -> point.gid() == gid);
  }

  /** The newest point at or before this gid. */
  public Optional<Point> newestUpTo(long gid) {
    int count = all.countUpTo(gid);
    return count == 0 ? Optional.empty() : Optional.of(pointsIncludingDeleted().get(count - 1));
  }

  /**
   * The newest point, at or before this gid, that leads to all later points. Old-log points after
   * the start of a hash backup are a dead end.
   */
  public Optional<Point> newestAncestorUpTo(long gid) {
    Optional<Point> point = newestUpTo(gid);
    while (point.isPresent()) {
      OptionalLong hashBackup = hashBackupBefore(point.get().gid());
      if (hashBackup.isEmpty()) return point;
      point = newestUpTo(hashBackup.getAsLong());
    }
    return point;
  }

  /** The start gid of a hash backup that bypasses this point. */
  private OptionalLong hashBackupBefore(long gid) {
    PointRecipe recipe = recipe(gid).orElseThrow();
    long serial = recipe.image().serial();
    return chains.stream()
        .filter(chain -> chain.image().serial() == serial && chain.recipe(gid).isEmpty())
        .flatMap(chain -> chain.diffs().comparedDiffs().stream())
        .filter(diff -> diff.fromGid() < gid && recipe.diffs().findWithSameFiles(diff).isEmpty())
        .mapToLong(StoredDiff::fromGid)
        .min();
  }

  /** Number of points before this gid. */
  public int countBefore(long gid) {
    return gid <= 0 ? 0 : visible(all.countUpTo(gid - 1));
  }

  /** How many of the first {@code count} points are not deleted. */
  private int visible(int count) {
    return count - BinarySearch.firstMatch(deleted.length, i -> deleted[i] >= count);
  }

  public boolean has(long gid) {
    int index = all.indexOf(gid);
    return index >= 0 && Arrays.binarySearch(deleted, index) < 0;
  }

  /** Serial number of the image that the point needs. Empty if there is no such point. */
  public Optional<Long> imageSerialOfPoint(long gid) {
    int index = all.indexOf(gid);
    return index < 0 ? Optional.empty() : Optional.of(all.image(index).serial());
  }

  /** Serial numbers of the images needed by the selected points, including deleted points. */
  public Set<Long> imageSerials(LongPredicate gids) {
    Set<Long> needed = new HashSet<>();
    for (PointRange range : all.ranges()) {
      long serial = range.chain().image().serial();
      for (int i = range.size() - 1; i >= 0 && !needed.contains(serial); i--)
        if (gids.test(range.gid(i))) needed.add(serial);
    }
    return needed;
  }

  /** The first point after {@code afterGid} that cannot be restored without this image. */
  public Optional<Point> firstPointNeedingImage(ImageRecord image, long afterGid) {
    List<ImageChain> rest =
        chains.stream().filter(chain -> chain.image().serial() != image.serial()).toList();
    RestorablePoints left = new RestorablePoints(volume, rest, Optional.empty(), true, Set.of());
    return betweenGids(afterGid + 1, Long.MAX_VALUE).stream()
        .filter(point -> !left.has(point.gid()))
        .findFirst();
  }

  /** The image and diffs that make up a point. */
  public Optional<PointRecipe> recipe(long gid) {
    if (all.indexOf(gid) < 0) return Optional.empty();
    return chains.stream().flatMap(chain -> chain.recipe(gid).stream()).findFirst();
  }

  /**
   * @param attempted describes the action, for the refusal message
   */
  public void require(long gid, String attempted) throws BackstayException {
    if (has(gid)) return;
    List<Point> points = points();
    int next = countBefore(gid);
    String near =
        points
            .subList(Math.max(0, next - 2 * NEAR), Math.min(points.size(), next + 2 * NEAR))
            .stream()
            .sorted(Comparator.comparingLong(point -> Math.abs(point.gid() - gid)))
            .limit(2 * NEAR)
            .map(Point::gid)
            .sorted()
            .map(Object::toString)
            .collect(Collectors.joining(", "));
    throw ErrorCode.POINT_NOT_FOUND
        .exception("there is no point with gid %d".formatted(gid))
        .attempted("%s of %s".formatted(attempted, volume))
        .found(near.isEmpty() ? "no restore points" : "the nearest points have gids " + near)
        .next("see 'backstay point list " + volume + "'");
  }

  /** The session of the newest state, clean or dirty. */
  public Optional<LogSession> newestSession() {
    return chains.stream()
        .max(Comparator.comparingLong(chain -> chain.newestState().begin()))
        .map(chain ->
            chain.diffs().isEmpty()
                ? chain.image().base().session()
                : chain.diffs().getLast().session());
  }

  /** The highest gid in any chain, whether its state is clean or dirty. */
  public OptionalLong highestGidIncludingDirty() {
    return chains.stream().mapToLong(chain -> chain.newestState().begin()).max();
  }
}
