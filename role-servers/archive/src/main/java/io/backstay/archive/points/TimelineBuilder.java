package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.VerificationResults;
import io.backstay.model.BucketWork;
import io.backstay.model.Cut;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.Timeline;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Summarises the restore points of volumes over a span of time. */
public final class TimelineBuilder {
  /** The length of a span whose default start would not be before its end. */
  private static final Duration SPAN_MIN = Duration.ofMinutes(1);

  private final String archive;
  private final PointResolver images;
  private final Instant now;

  public TimelineBuilder(String archive, PointResolver images, Instant now) {
    this.archive = archive;
    this.images = images;
    this.now = now;
  }

  /**
   * Reads each point in the span once.
   *
   * @param volume its holds must include all current locks
   */
  public Timeline build(ArchiveVolumeMetadata volume, Command.SummarizePoints request)
      throws IOException {
    RestorablePoints restorables = images.restorablePoints(volume);
    Optional<Instant> oldest = restorables.points().stream().findFirst().map(Point::time);
    Optional<Point> newest = restorables.newest();
    TimeSteps span = span(request, oldest, newest.map(Point::unchangedUntil));

    TimelineAccumulator sum = new TimelineAccumulator(span, locks(volume), proofs(volume));
    Point previous = null;
    for (Point point : restorables.covering(span.from(), span.to())) {
      sum.add(point);
      if (previous != null && (isContinuous(volume, previous) || isContinuous(volume, point)))
        sum.addCoverageBetween(previous, point, request.maxGap());
      previous = point;
    }
    newest.filter(point -> isContinuous(volume, point)).ifPresent(sum::addQuietPeriod);

    List<Timeline.Gap> gaps = BackupGapFinder.find(volume, restorables, images, span, now);
    int omitted = Math.max(0, gaps.size() - Timeline.LISTED_MAX);
    return new Timeline(
        archive,
        span.from(),
        span.to(),
        span.stepMillis(),
        oldest,
        newest.map(Point::time),
        newest.map(Point::unchangedUntil),
        restorables.points().size(),
        sum.steps(gaps),
        List.copyOf(gaps.subList(omitted, gaps.size())),
        sum.marks(),
        omitted > 0 || sum.hasOmittedMarkers());
  }

  private static boolean isContinuous(ArchiveVolumeMetadata volume, Point point) {
    return volume.isLogged() || point.proof() == Point.ConsistencyProof.CONTINUOUS;
  }

  /** By default, the span includes all points, even if the storage server's clock is ahead. */
  private TimeSteps span(
      Command.SummarizePoints request, Optional<Instant> oldest, Optional<Instant> newest) {
    Instant end = newest.filter(now::isBefore).orElse(now).plusMillis(1);
    Instant to =
        request
            .to()
            .orElse(
                request
                    .from()
                    .filter(from -> !from.isBefore(end))
                    .map(from -> from.plus(SPAN_MIN))
                    .orElse(end));
    Instant from = request.from().or(() -> oldest.filter(to::isAfter)).orElse(to.minus(SPAN_MIN));
    return TimeSteps.of(from, to, request.steps());
  }

  private static Map<Long, Instant> locks(ArchiveVolumeMetadata volume) {
    return volume.holds().stream()
        .filter(Hold::isRetentionLock)
        .collect(Collectors.toMap(Hold::gid, Hold::expiry, (first, _) -> first));
  }

  /** The newest successful check of each point, as far back as the last discovery of damage. */
  private static Map<Long, String> proofs(ArchiveVolumeMetadata volume) {
    Map<Long, String> proofs = new HashMap<>();
    for (LedgerEntry entry : DamageAssessor.entriesSinceDeletion(volume)) {
      if (VerificationResults.isDamageReport(entry)) break;
      if (entry.work() instanceof BucketWork) continue;
      Instant at = entry.changed().truncatedTo(ChronoUnit.SECONDS);
      switch (entry.result().orElse(null)) {
        case WorkResult.Verified done -> proofs.putIfAbsent(done.gid(), "verified at " + at);
        case WorkResult.Drilled done ->
            proofs.putIfAbsent(done.gid(), "restored in a rehearsal at " + at);
        case WorkResult.SourceVerified done when done.proven() ->
            proofs.putIfAbsent(done.gid(), "compared with the source at " + at);
        case null, default -> {}
      }
    }
    return proofs;
  }

  /**
   * A rough timeline with one character for each step; see {@link Command.OutlinePointCoverage}. It
   * is cheap enough to compute for all volumes, because a range without missing cuts is not read.
   */
  public String buildCoarseTimeline(
      ArchiveVolumeMetadata volume, Command.OutlinePointCoverage request) throws IOException {
    RestorablePoints restorables = images.restorablePoints(volume);
    TimeSteps span = TimeSteps.of(request.from(), request.to(), Command.OutlinePointCoverage.STEPS);
    BitSet points = new BitSet();
    BitSet continuous = new BitSet();
    Cut previous = null;
    for (PointRange range : restorables.ranges()) {
      boolean isContinuous = volume.isLogged() || !range.last().explicit();
      boolean isComplete =
          isContinuous && range.last().gid() - range.first().gid() == range.size() - 1;
      boolean isInSpan = span.overlaps(range.first().time(), range.last().time());
      if (isContinuous && previous != null && previous.gid() + 1 == range.first().gid())
        span.mark(continuous, previous.time(), range.first().time());
      if (isComplete) span.mark(continuous, range.first().time(), range.last().time());
      int stride = isInSpan && !isComplete ? 1 : Math.max(1, range.size() - 1);
      for (int i = 0; i < range.size(); i += stride) {
        Cut cut = range.cut(i);
        if (isContinuous && i > 0 && previous.gid() + 1 == cut.gid())
          span.mark(continuous, previous.time(), cut.time());
        if (span.contains(cut.time()) && !volume.deletedPoints().containsKey(cut.gid()))
          points.set(span.indexOf(cut.time()));
        previous = cut;
      }
    }
    restorables
        .newest()
        .filter(point -> isContinuous(volume, point))
        .ifPresent(point -> span.mark(continuous, point.time(), point.unchangedUntil()));
    BitSet gaps = new BitSet();
    for (Timeline.Gap gap : BackupGapFinder.find(volume, restorables, images, span, now))
      span.mark(gaps, gap.from(), gap.to());

    StringBuilder outline = new StringBuilder();
    for (int i = 0; i < Command.OutlinePointCoverage.STEPS; i++)
      outline.append(gaps.get(i) ? 'x' : continuous.get(i) ? '=' : points.get(i) ? '|' : '.');
    return outline.toString();
  }
}
