package io.backstay.policy;

import io.backstay.model.LogPlan;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
 * Selects the point that a user asked for (rule M4). If there is no exact match, the refusal lists
 * the neighboring points.
 */
public final class PointChoice {
  /**
   * The default maximum gap for a plain volume. Such a volume has no cuts, so the writes between
   * its points are unknown. The user must explicitly allow a larger gap.
   */
  public static final Duration MAX_GAP = Duration.ofSeconds(2L * LogPlan.CUT_SECONDS);

  private static final int LABELS_TOLD_MAX = 5;
  private static final int IN_QUESTION_TOLD_MAX = 3;

  private PointChoice() {}

  /** The default limit on the gap between a point and the requested time. */
  public static Duration maxGap(ProtectionRecord record) {
    return record.log().map(log -> log.cutInterval().multipliedBy(2)).orElse(MAX_GAP);
  }

  /** The requested point. */
  public sealed interface Wanted {
    record Newest() implements Wanted {}

    record Gid(long gid) implements Wanted {}

    /**
     * The volume as it was at a given time.
     *
     * @param maxGap maximum gap between the point and {@code time}, unless the gap is known to
     *     contain no writes
     */
    record At(Instant time, Duration maxGap) implements Wanted {}

    record Label(String label) implements Wanted {}
  }

  /** Asks an archive for some points of a volume. */
  public interface Pages<E extends Exception> {
    List<Point> of(ListPoints which) throws RefusedException, InterruptedException, E;
  }

  /**
   * Selects the point at an archive, fetching only the points needed for the choice (rule G1).
   *
   * @throws RefusedException {@code point-not-found}
   */
  public static <E extends Exception> ChosenPoint find(
      String volume, Wanted wanted, Pages<E> archive)
      throws RefusedException, InterruptedException, E {
    ListPoints newest = new ListPoints(volume, 0, 1);
    ListPoints likely =
        switch (wanted) {
          case Wanted.Newest _ -> newest;
          case Wanted.Gid(long gid) -> newest.upTo(gid);
          case Wanted.Label(String label) -> newest.labelled(label);
          case Wanted.At at -> ListPoints.around(volume, at.time());
        };
    List<Point> points = new ArrayList<>(archive.of(likely));
    // Also fetch the points that a refusal would list.
    if (wanted instanceof Wanted.Gid(long gid) && points.stream().noneMatch(it -> it.gid() == gid))
      points.addAll(archive.of(new ListPoints(volume, gid, 0)));
    if (wanted instanceof Wanted.Label && points.isEmpty()) {
      points.addAll(
          archive.of(new ListPoints(volume, 0, LABELS_TOLD_MAX).only(ListPoints.Only.LABELLED)));
      if (points.isEmpty()) points.addAll(archive.of(newest));
    }
    return choose(volume, points, wanted);
  }

  /**
   * @param points all points, or as many as the choice needs
   * @throws RefusedException {@code point-not-found}
   */
  public static ChosenPoint choose(String volume, List<Point> points, Wanted wanted)
      throws RefusedException {
    List<Point> clean =
        points.stream().filter(Point::clean).sorted(Comparator.comparingLong(Point::gid)).toList();
    if (clean.isEmpty()) {
      throw refused("%s has no restorable point yet".formatted(volume), "")
          .get("backstay backup full " + volume + " creates the first one");
    }
    return switch (wanted) {
      case Wanted.Newest _ -> ChosenPoint.exactly(clean.getLast());
      case Wanted.Gid(long gid) -> ChosenPoint.exactly(byGid(volume, clean, gid));
      case Wanted.Label(String label) -> ChosenPoint.exactly(byLabel(volume, clean, label));
      case Wanted.At at -> byTime(volume, clean, at);
    };
  }

  private static Point byGid(String volume, List<Point> points, long gid) throws RefusedException {
    Optional<Point> exact = points.stream().filter(point -> point.gid() == gid).findFirst();
    if (exact.isPresent()) return exact.get();
    Optional<Point> before = points.stream().filter(p -> p.gid() < gid).reduce((_, last) -> last);
    Optional<Point> after = points.stream().filter(p -> p.gid() > gid).findFirst();
    throw refused(
            "%s cannot be restored at gid %d".formatted(volume, gid), neighbours(before, after))
        .get("backstay point list " + volume);
  }

  private static Point byLabel(String volume, List<Point> points, String label)
      throws RefusedException {
    Optional<Point> newest =
        points.stream()
            .filter(point -> point.label().equals(Optional.of(label)))
            .reduce((_, last) -> last);
    if (newest.isPresent()) return newest.get();
    throw refused("%s has no point with label '%s'".formatted(volume, label), labels(points))
        .get("backstay point list %s --snapshots".formatted(volume));
  }

  private static String labels(List<Point> points) {
    String newest =
        points.reversed().stream()
            .filter(point -> point.label().isPresent())
            .limit(LABELS_TOLD_MAX)
            .map(point -> "'%s' is gid %d".formatted(point.label().get(), point.gid()))
            .collect(Collectors.joining(", "));
    return newest.isEmpty() ? "no labelled points" : newest;
  }

  private static ChosenPoint byTime(String volume, List<Point> points, Wanted.At at)
      throws RefusedException {
    Optional<Point> before =
        points.stream().filter(p -> !p.latest().isAfter(at.time())).reduce((_, last) -> last);
    if (before.isPresent()) {
      Optional<ChosenPoint.Gap> gap = gap(before.get(), at);
      if (gap.isPresent()) return new ChosenPoint(before.get(), gap);
    }
    List<Point> later =
        points.stream().filter(p -> before.isEmpty() || p.gid() > before.get().gid()).toList();
    List<Point> inQuestion = later.stream().filter(p -> !p.earliest().isAfter(at.time())).toList();
    if (!inQuestion.isEmpty()) throw inQuestion(volume, at.time(), before, inQuestion);
    throw refused(
            "%s has no point at %s or in the preceding %s"
                .formatted(volume, at.time(), Plan.span(at.maxGap())),
            neighbours(before, later.stream().findFirst()))
        .get(instead(before, later));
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
  private static RefusedException inQuestion(
      String volume, Instant asked, Optional<Point> before, List<Point> later) {
    List<Point> all = Stream.concat(before.stream(), later.stream()).toList();
    boolean few = all.size() <= IN_QUESTION_TOLD_MAX;
    List<Point> told = few ? all : List.of(all.getFirst(), all.getLast());
    String found = told.stream().map(PointChoice::words).collect(Collectors.joining(" or "));
    String look =
        told.stream()
            .map(point -> "'backstay export open %s --gid %d'".formatted(volume, point.gid()))
            .collect(Collectors.joining(" or "));
    return refused(
            "the state of %s at %s is uncertain: the storage server's clock was changed around that time"
                .formatted(volume, asked),
            few ? found : "%s, or one of the %d points in between".formatted(found, all.size() - 2))
        .get(
            "use %s to check which point you want, then specify --gid instead of --at"
                .formatted(look));
  }

  /** Empty if the gap exceeds the allowed maximum and may contain writes. */
  private static Optional<ChosenPoint.Gap> gap(Point before, Wanted.At at) {
    Duration length = Duration.between(before.time(), at.time());
    if (before.isSurelyAt(at.time()))
      return Optional.of(
          new ChosenPoint.Gap(at.time(), length, ChosenPoint.Evidence.NOTHING_WRITTEN));
    return Duration.between(before.earliest(), at.time()).compareTo(at.maxGap()) > 0
        ? Optional.empty()
        : Optional.of(new ChosenPoint.Gap(at.time(), length, ChosenPoint.Evidence.WITHIN_MAX_GAP));
  }

  private static String neighbours(Optional<Point> before, Optional<Point> after) {
    return "before: %s; after: %s".formatted(words(before), words(after));
  }

  private static String words(Optional<Point> point) {
    return point.map(PointChoice::words).orElse("none");
  }

  private static String words(Point point) {
    return "gid %d at %s".formatted(point.gid(), point.time());
  }

  private interface Refusing {
    RefusedException get(String next);
  }

  private static Refusing refused(String message, String found) {
    return next ->
        new RefusedException(
            Refusal.of(RefusalCode.POINT_NOT_FOUND, message).found(found).next(next));
  }
}
