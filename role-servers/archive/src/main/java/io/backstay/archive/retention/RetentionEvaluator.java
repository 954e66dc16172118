package io.backstay.archive.retention;

import io.backstay.model.Point;
import io.backstay.model.PointRemovalDecision;
import io.backstay.model.RetentionPolicy;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.time.temporal.IsoFields;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * Decides which points are kept: a pure function of the points and the policy. It does not use the
 * clock. Ages are measured from the newest point, so a volume that is no longer backed up loses no
 * points.
 *
 * <p>The points are read once, and only those that represent a calendar period are held in memory.
 */
public final class RetentionEvaluator {
  /** The reason given for keeping a held point. */
  public static final String HELD = "held";

  /**
   * The first point of each day is always kept for this many days, regardless of the policy. Only
   * the most recent days that have points are counted.
   */
  private static final int SAFE_DAYS = 7;

  /** All UTC offsets are multiples of 15 minutes, so periods always start on a quarter-hour. */
  private static final int QUARTER_SECONDS = 900;

  /** If a clock is set back, new points may fall into an earlier period. */
  private static final int PERIODS_REVISITED_MAX = 1000;

  private final RetentionPolicy policy;
  private final LongPredicate held;
  private final Periods days = new Periods("day", SAFE_DAYS, this::day);
  private final List<Periods> periods;
  private final List<Point> labelled = new ArrayList<>();

  private final Map<Long, List<String>> reasons = new HashMap<>();

  private final Set<Long> firstOfDays = new HashSet<>();
  private Optional<Point> newest = Optional.empty();
  private Optional<Point> lastBackup = Optional.empty();
  private long firstOfLast = Long.MAX_VALUE;

  /** The latest hours, days or other periods that have points, with one point representing each. */
  private record Periods(
      String unit, int wanted, Function<Point, String> name, LinkedHashMap<String, Point> points) {
    Periods(String unit, int wanted, Function<Point, String> name) {
      this(unit, wanted, name, new LinkedHashMap<>());
    }

    void add(Point point, BinaryOperator<Point> choose) {
      points.merge(name.apply(point), point, choose);
      if (points.size() - PERIODS_REVISITED_MAX > wanted) points.pollFirstEntry();
    }

    List<Point> last() {
      return points.values().stream().skip(Math.max(0, points.size() - wanted)).toList();
    }
  }

  /**
   * @param points oldest first
   * @param held whether the point with this gid is held
   */
  RetentionEvaluator(RetentionPolicy policy, List<Point> points, LongPredicate held) {
    this.policy = policy;
    this.held = held;
    this.periods =
        Stream.of(
                new Periods("hour", policy.hourly(), this::hour),
                new Periods("day", policy.daily(), this::day),
                new Periods("week", policy.weekly(), this::week),
                new Periods("month", policy.monthly(), point -> day(point).substring(0, 7)),
                new Periods("year", policy.yearly(), point -> day(point).substring(0, 4)))
            .filter(periods -> periods.wanted > 0)
            .toList();
    if (points.isEmpty()) return;
    read(points);
    // Keep a continuous VM's newest backup. It is the only evidence that the backup schedule has
    // run, and that earlier damage was repaired.
    if (!lastBackup.equals(newest)) lastBackup.ifPresent(point -> keep(point, "the newest backup"));
    if (policy.last() > 0)
      firstOfLast = points.get(Math.max(0, points.size() - policy.last())).gid();
    // Keep each day's first point, so that a burst of new cuts after a mistake cannot displace all
    // good points.
    days.last().forEach(point -> firstOfDays.add(point.gid()));
    for (Periods tier : periods)
      for (Point point : tier.last()) keep(point, "the newest point of its " + tier.unit);
    // Keep the oldest point until the policy's longest period has its full count of points.
    if (!periods.isEmpty() && periods.getLast().points.size() < periods.getLast().wanted)
      keep(points.getFirst(), "the oldest");
  }

  private void read(List<Point> points) {
    Point ofQuarter = points.getFirst();
    for (Point point : points) {
      if (newest.isEmpty() || quarter(newest.get()) != quarter(point)) {
        endsQuarter(ofQuarter);
        ofQuarter = point;
        days.add(point, (first, _) -> first);
      }
      ofQuarter = representative(ofQuarter, point);
      if (point.label().isPresent()) labelled.add(point);
      if (point.proof() != Point.ConsistencyProof.CONTINUOUS) lastBackup = Optional.of(point);
      newest = Optional.of(point);
    }
    endsQuarter(ofQuarter);
  }

  private void endsQuarter(Point point) {
    for (Periods tier : periods) tier.add(point, RetentionEvaluator::representative);
  }

  /**
   * Chooses the point to keep for a period: the later one, unless that would replace a VM's backup,
   * which may be application-consistent, with a continuous point.
   */
  private static Point representative(Point earlier, Point later) {
    return later.proof() == Point.ConsistencyProof.CONTINUOUS
            && earlier.proof() != Point.ConsistencyProof.CONTINUOUS
        ? earlier
        : later;
  }

  private static long quarter(Point point) {
    return Math.floorDiv(point.time().getEpochSecond(), QUARTER_SECONDS);
  }

  private void keep(Point point, String reason) {
    reasons.computeIfAbsent(point.gid(), _ -> new ArrayList<>()).add(reason);
  }

  PointRemovalDecision decide(Point point) {
    Point last = newest.orElseThrow();
    List<String> keepReasons = new ArrayList<>();
    if (point.gid() == last.gid()) keepReasons.add("the newest");
    point.label().ifPresent(label -> keepReasons.add("snapshot '%s'".formatted(label)));
    if (held.test(point.gid())) keepReasons.add(HELD);
    if (firstOfDays.contains(point.gid())) keepReasons.add("the first point of its day");
    if (point.gid() >= firstOfLast) keepReasons.add("one of the last " + policy.last());
    if (!policy.within().isZero() && !point.time().isBefore(last.time().minus(policy.within())))
      keepReasons.add("recent");
    keepReasons.addAll(reasons.getOrDefault(point.gid(), List.of()));
    return PointRemovalDecision.of(point, keepReasons);
  }

  /** The decisions for all points, oldest first. */
  public static Iterable<PointRemovalDecision> decide(
      RetentionPolicy policy, List<Point> points, LongPredicate held) {
    return LazyRemovalDecisions.of(points, new RetentionEvaluator(policy, points, held)::decide);
  }

  /**
   * The points that a lock covers, oldest first: labelled points, and the newest point of each
   * completed hour, day, week, month or year that the policy keeps. Other points may still be
   * merged.
   */
  public static List<Point> lockedPoints(RetentionPolicy policy, List<Point> points) {
    RetentionEvaluator retention = new RetentionEvaluator(policy, points, _ -> false);
    Stream<Point> completed =
        retention.periods.stream()
            .flatMap(periods ->
                periods.last().stream()
                    .filter(point ->
                        !periods
                            .name
                            .apply(point)
                            .equals(periods.name.apply(retention.newest.orElseThrow()))));
    return Stream.concat(retention.labelled.stream(), completed)
        .distinct()
        .sorted(Comparator.comparingLong(Point::gid))
        .toList();
  }

  // ---- calendar periods, in the policy's time zone

  private OffsetDateTime local(Point point) {
    ZoneId zone = policy.zone();
    return point.time().atZone(zone).toOffsetDateTime();
  }

  /** Includes the UTC offset, so that an hour repeated by a clock change counts as two hours. */
  private String hour(Point point) {
    return local(point).truncatedTo(ChronoUnit.HOURS).toString();
  }

  private String day(Point point) {
    return local(point).toLocalDate().toString();
  }

  private String week(Point point) {
    OffsetDateTime time = local(point);
    return time.get(IsoFields.WEEK_BASED_YEAR) + "-" + time.get(IsoFields.WEEK_OF_WEEK_BASED_YEAR);
  }
}
