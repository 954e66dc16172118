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
 * Selects the point that a user asked for (rule M4). If there is no exact match, it refuses and
 * names the points before and after.
 */
public final class PointChoice {
  /**
   * The default gap for a plain volume. It has no cuts, so it is not known what was written between
   * its points. A person has to allow a larger gap.
   */
  private static final Duration MAX_GAP = Duration.ofSeconds(2L * LogPlan.CUT_SECONDS);

  private static final int LABELS_TOLD_MAX = 5;
  private static final int IN_QUESTION_TOLD_MAX = 3;

  private PointChoice() {}

  /** How much older than the requested time a point may be by default. */
  public static Duration maxGap(ProtectionRecord record) {
    return record.log().map(log -> log.cutInterval().multipliedBy(2)).orElse(MAX_GAP);
  }

  /** The requested point. */
  public sealed interface Wanted {
    record Newest() implements Wanted {}

    record Gid(long gid) implements Wanted {}

    /**
     * The volume as it was at a time.
     *
     * @param maxGap how much older the point may be if writes since then are possible
     */
    record At(Instant time, Duration maxGap) implements Wanted {}

    record Label(String label) implements Wanted {}
  }

  /** Asks an archive for some points of a volume. */
  public interface Pages<E extends Exception> {
    List<Point> of(ListPoints which) throws RefusedException, InterruptedException, E;
  }

  /**
   * Selects the point at an archive, which sends only those that the choice needs (rule G1).
   *
   * @throws RefusedException {@code point-not-reachable}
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
    // The other points are those that a refusal names.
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
   * @throws RefusedException {@code point-not-reachable}
   */
  public static ChosenPoint choose(String volume, List<Point> points, Wanted wanted)
      throws RefusedException {
    List<Point> clean =
        points.stream().filter(Point::clean).sorted(Comparator.comparingLong(Point::gid)).toList();
    if (clean.isEmpty()) {
      throw refused("%s has no restorable point yet".formatted(volume), "")
          .get("backstay backup full " + volume + " makes the first one");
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

  /** The labels of the newest points that have one, the newest first. */
  private static String labels(List<Point> points) {
    String newest =
        points.reversed().stream()
            .filter(point -> point.label().isPresent())
            .limit(LABELS_TOLD_MAX)
            .map(point -> "'%s' is gid %d".formatted(point.label().get(), point.gid()))
            .collect(Collectors.joining(", "));
    return newest.isEmpty() ? "no point with a label" : newest;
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
            "%s has no point at %s, nor in the %s before"
                .formatted(volume, at.time(), Plan.span(at.maxGap())),
            neighbours(before, later.stream().findFirst()))
        .get(instead(before, later));
  }

  /** If there is no earlier point, a larger gap does not help. */
  private static String instead(Optional<Point> before, List<Point> later) {
    if (before.isEmpty())
      return "use the first point: --gid %d instead of --at".formatted(later.getFirst().gid());
    return later.isEmpty()
        ? "leave out --at for the newest point, gid %d; or allow a larger gap with --max-gap"
            .formatted(before.get().gid())
        : "choose one of these points with --gid, or allow a larger gap with --max-gap";
  }

  /**
   * The error if the storage's clock was changed around that time, so that several points are
   * possible. It suggests the first and the last one: these are right if the old or the new clock
   * time was meant.
   */
  private static RefusedException inQuestion(
      String volume, Instant asked, Optional<Point> before, List<Point> later) {
    List<Point> all = Stream.concat(before.stream(), later.stream()).toList();
    boolean few = all.size() <= IN_QUESTION_TOLD_MAX;
    List<Point> told = few ? all : List.of(all.getFirst(), all.getLast());
    String found = told.stream().map(PointChoice::words).collect(Collectors.joining(" or "));
    String look =
        told.stream()
            .map(point -> "'backstay export %s --gid %d'".formatted(volume, point.gid()))
            .collect(Collectors.joining(" or "));
    return refused(
            "%s may have been different at %s: the clock of its storage was set around then"
                .formatted(volume, asked),
            few ? found : "%s, or one of %d between".formatted(found, all.size() - 2))
        .get("check with %s which point you want, and give --gid instead of --at".formatted(look));
  }

  /** Empty if there may have been writes for longer than allowed. */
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
            Refusal.of(RefusalCode.POINT_NOT_REACHABLE, message).found(found).next(next));
  }
}
