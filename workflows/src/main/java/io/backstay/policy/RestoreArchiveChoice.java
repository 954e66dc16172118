package io.backstay.policy;

import io.backstay.model.Point;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The archive whose newest point is restored. Not all archives have the same points.
 *
 * @param newer a newer point at another archive, if the user explicitly chose {@code archive}
 * @param unreachable the primary archive, if it is unreachable and so may have a newer point
 */
public record RestoreArchiveChoice(
    String archive, Optional<NewerPoint> newer, Optional<String> unreachable) {
  /** A newer point at another archive. */
  public record NewerPoint(String archive, long gid, Instant time) {
    /** Such as "a1 has a newer point: gid 9 at 2026-11-21T08:00:00Z". */
    public String description() {
      return "%s has a newer point: gid %d at %s".formatted(archive, gid, time);
    }
  }

  /**
   * @param first the preferred archive: the primary, or the one that the user named
   * @param points some of the newest points of each archive that responded
   */
  public static RestoreArchiveChoice newest(
      String first, boolean isNamed, Map<String, List<Point>> points) {
    long here = newest(points.getOrDefault(first, List.of())).map(Point::gid).orElse(-1L);
    Optional<NewerPoint> newer =
        points.entrySet().stream()
            .flatMap(entry ->
                newest(entry.getValue()).map(point -> newer(entry.getKey(), point)).stream())
            .filter(point -> point.gid() > here)
            .max(Comparator.comparingLong(NewerPoint::gid).thenComparing(NewerPoint::archive));
    boolean isUnreachable = !points.containsKey(first);
    if (isNamed || newer.isEmpty())
      return new RestoreArchiveChoice(first, newer.filter(_ -> !isUnreachable), Optional.empty());
    return new RestoreArchiveChoice(
        newer.get().archive(), Optional.empty(), Optional.of(first).filter(_ -> isUnreachable));
  }

  /**
   * The archive for a restore that replaces existing data. This is the primary archive even if it
   * is currently unreachable, because an older point must not replace newer data.
   */
  public String archiveForOverwrite() {
    return unreachable.orElse(archive);
  }

  /** Such as "a0 does not answer and may have a newer point". */
  public static String unreachableWarning(String unreachable) {
    return unreachable + " does not answer and may have a newer point";
  }

  private static NewerPoint newer(String archive, Point point) {
    return new NewerPoint(archive, point.gid(), point.time());
  }

  private static Optional<Point> newest(List<Point> points) {
    return points.stream().filter(Point::clean).max(Comparator.comparingLong(Point::gid));
  }
}
