package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.WriteLogConfig;
import io.backstay.wire.Command.ListPoints;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Selects the point that a user asked for. If there is no exact match, the refusal lists the
 * neighboring points.
 */
public final class PointFinder {
  /**
   * The default maximum gap for a plain volume. Such a volume has no cuts, so the writes between
   * its points are unknown. The user must explicitly allow a larger gap.
   */
  public static final Duration MAX_GAP = Duration.ofSeconds(2L * WriteLogConfig.CUT_SECONDS);

  private static final int LABELS_SHOWN_MAX = 5;
  private static final int CANDIDATES_SHOWN_MAX = 3;

  private PointFinder() {}

  /** The default limit on the gap between a point and the requested time. */
  public static Duration defaultMaxGap(VolumeRecord record) {
    return record
        .log()
        .map(WriteLogConfig::cutInterval)
        // A busy host delays a VM's points, so a short interval does not lower the limit.
        .or(() ->
            record
                .captureInterval()
                .filter(interval -> interval.toSeconds() > WriteLogConfig.CUT_SECONDS))
        .map(interval -> interval.multipliedBy(2))
        .orElse(MAX_GAP);
  }

  /** The requested point. */
  public sealed interface Query {
    record Newest() implements Query {}

    record ByGid(long gid) implements Query {}

    /**
     * The volume as it was at a given time.
     *
     * @param maxGap longest period before {@code time} whose writes may be missing from the point;
     *     a period that is known to contain no writes does not count
     */
    record ByTime(Instant time, Duration maxGap) implements Query {}

    record ByLabel(String label) implements Query {}
  }

  /** Asks an archive for some points of a volume. */
  public interface PageFetcher<E extends Exception> {
    List<Point> fetch(ListPoints which) throws BackstayException, InterruptedException, E;
  }

  /**
   * Selects the point at an archive, fetching only the points needed for the choice.
   *
   * @throws BackstayException {@code point-not-found}
   */
  public static <E extends Exception> ChosenPoint resolve(
      String volume, Query query, PageFetcher<E> archive)
      throws BackstayException, InterruptedException, E {
    ListPoints newest = new ListPoints(volume, 0, 1);
    ListPoints likely =
        switch (query) {
          case Query.Newest _ -> newest;
          case Query.ByGid(long gid) -> newest.upToGid(gid);
          case Query.ByLabel(String label) -> newest.withLabel(label);
          case Query.ByTime byTime -> ListPoints.aroundTime(volume, byTime.time());
        };
    List<Point> points = new ArrayList<>(archive.fetch(likely));
    // Also fetch the points that a refusal would list.
    if (query instanceof Query.ByGid(long gid)
        && points.stream().noneMatch(point -> point.gid() == gid))
      points.addAll(archive.fetch(new ListPoints(volume, gid, 0)));
    if (query instanceof Query.ByLabel && points.isEmpty()) {
      points.addAll(
          archive.fetch(
              new ListPoints(volume, 0, LABELS_SHOWN_MAX)
                  .withFilter(ListPoints.PointKindFilter.LABELLED)));
      if (points.isEmpty()) points.addAll(archive.fetch(newest));
    }
    return choose(volume, points, query);
  }

  /**
   * @param points all points, or as many as the choice needs
   * @throws BackstayException {@code point-not-found}
   */
  public static ChosenPoint choose(String volume, List<Point> points, Query query)
      throws BackstayException {
    List<Point> clean =
        points.stream().filter(Point::clean).sorted(Comparator.comparingLong(Point::gid)).toList();
    if (clean.isEmpty()) {
      throw errorFactory("%s has no restorable point yet".formatted(volume), "")
          .create("backstay backup full " + volume + " creates the first one");
    }
    return switch (query) {
      case Query.Newest _ -> ChosenPoint.exact(clean.getLast());
      case Query.ByGid(long gid) -> ChosenPoint.exact(byGid(volume, clean, gid));
      case Query.ByLabel(String label) -> ChosenPoint.exact(byLabel(volume, clean, label));
      case Query.ByTime byTime -> byTime(volume, clean, byTime);
    };
  }

  private static Point byGid(String volume, List<Point> points, long gid) throws BackstayException {
    Optional<Point> exact = points.stream().filter(point -> point.gid() == gid).findFirst();
    if (exact.isPresent()) return exact.get();
    Optional<Point> before = points.stream().filter(p -> p.gid() < gid).reduce((_, last) -> last);
    Optional<Point> after = points.stream().filter(p -> p.gid() > gid).findFirst();
    throw errorFactory(
            "%s cannot be restored at gid %d".formatted(volume, gid), neighbours(before, after))
        .create("backstay point list " + volume);
  }

  private static Point byLabel(String volume, List<Point> points, String label)
      throws BackstayException {
    Optional<Point> newest =
        points.stream()
            .filter(point -> point.label().equals(Optional.of(label)))
            .reduce((_, last) -> last);
    if (newest.isPresent()) return newest.get();
    throw errorFactory("%s has no point with label '%s'".formatted(volume, label), labels(points))
        .create("backstay point list %s --snapshots".formatted(volume));
  }

  private static String labels(List<Point> points) {
    String newest =
        points.reversed().stream()
            .filter(point -> point.label().isPresent())
            .limit(LABELS_SHOWN_MAX)
            .map(point -> "'%s' is gid %d".formatted(point.label().get(), point.gid()))
            .collect(Collectors.joining(", "));
    return newest.isEmpty() ? "no labelled points" : newest;
  }

  private static ChosenPoint byTime(String volume, List<Point> points, Query.ByTime byTime)
      throws BackstayException {
    Optional<Point> before =
        points.stream()
            .filter(p -> !p.latestPossibleTime().isAfter(byTime.time()))
            .reduce((_, last) -> last);
    if (before.isPresent()) {
      Optional<ChosenPoint.GapToRequestedTime> gap = gap(before.get(), byTime);
      if (gap.isPresent()) return new ChosenPoint(before.get(), gap);
    }
    List<Point> later =
        points.stream().filter(p -> before.isEmpty() || p.gid() > before.get().gid()).toList();
    List<Point> candidates =
        later.stream().filter(p -> !p.earliestPossibleTime().isAfter(byTime.time())).toList();
    if (!candidates.isEmpty()) throw ambiguousError(volume, byTime.time(), before, candidates);
    throw errorFactory(
            "%s has no point at %s or in the preceding %s"
                .formatted(volume, byTime.time(), Plan.formatDuration(byTime.maxGap())),
            neighbours(before, later.stream().findFirst()))
        .create(instead(before, later));
  }

  /** If there is no earlier point, a larger gap does not help. */
  private static String instead(Optional<Point> before, List<Point> later) {
    if (before.isEmpty())
      return "to use the earliest point, specify --gid %d instead of --at"
          .formatted(later.getFirst().gid());
    return later.isEmpty()
        ? "omit --at to use the newest point (gid %d), or allow a larger gap with --max-gap"
            .formatted(before.get().gid())
        : "choose one of these points with --gid, or allow a larger gap with --max-gap";
  }

  /**
   * The error for a requested time that matches several points because the storage server's clock
   * was changed. Suggests the first match (old clock) and the last match (new clock).
   */
  private static BackstayException ambiguousError(
      String volume, Instant asked, Optional<Point> before, List<Point> later) {
    List<Point> all = Stream.concat(before.stream(), later.stream()).toList();
    boolean few = all.size() <= CANDIDATES_SHOWN_MAX;
    List<Point> shown = few ? all : List.of(all.getFirst(), all.getLast());
    String found = shown.stream().map(PointFinder::describe).collect(Collectors.joining(" or "));
    String hint =
        shown.stream()
            .map(point -> "'backstay export open %s --gid %d'".formatted(volume, point.gid()))
            .collect(Collectors.joining(" or "));
    return errorFactory(
            "the state of %s at %s is uncertain: the storage server's clock was changed around that time"
                .formatted(volume, asked),
            few ? found : "%s, or one of the %d points in between".formatted(found, all.size() - 2))
        .create(
            "use %s to check which point you want, then specify --gid instead of --at"
                .formatted(hint));
  }

  /**
   * Empty if the first write that the point lacks may be more than the maximum gap before the
   * requested time.
   */
  private static Optional<ChosenPoint.GapToRequestedTime> gap(Point before, Query.ByTime byTime) {
    Duration length = Duration.between(before.time(), byTime.time());
    if (before.matchesVolumeAt(byTime.time()))
      return Optional.of(
          new ChosenPoint.GapToRequestedTime(
              byTime.time(), length, ChosenPoint.StillValidReason.NOTHING_WRITTEN));
    return Duration.between(before.earliestNextWrite(), byTime.time()).compareTo(byTime.maxGap())
            > 0
        ? Optional.empty()
        : Optional.of(
            new ChosenPoint.GapToRequestedTime(
                byTime.time(), length, ChosenPoint.StillValidReason.WITHIN_MAX_GAP));
  }

  private static String neighbours(Optional<Point> before, Optional<Point> after) {
    return "before: %s; after: %s".formatted(describe(before), describe(after));
  }

  private static String describe(Optional<Point> point) {
    return point.map(PointFinder::describe).orElse("none");
  }

  private static String describe(Point point) {
    return "gid %d at %s".formatted(point.gid(), point.time());
  }

  private interface ErrorFactory {
    BackstayException create(String next);
  }

  private static ErrorFactory errorFactory(String message, String found) {
    return next -> ErrorCode.POINT_NOT_FOUND.exception(message).found(found).next(next);
  }
}
