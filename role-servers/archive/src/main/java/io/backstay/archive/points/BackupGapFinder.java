package io.backstay.archive.points;

import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import io.backstay.model.Timeline.Gap;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Finds the periods in which continuous backup was interrupted.
 *
 * <p>A long distance between two points proves nothing, because retention removes points. The
 * evidence is a new session of the log, or a hash backup that bridges a part of the log. The
 * archive does not learn why a session ended, so the texts do not say.
 */
final class BackupGapFinder {
  private final ArchiveVolumeMetadata volume;
  private final RestorablePoints restorables;
  private final List<Point> points;
  private final TimeSteps span;

  /** The gids that hash backups lead to. */
  private final NavigableSet<Long> hashBackups;

  private BackupGapFinder(
      ArchiveVolumeMetadata volume, RestorablePoints restorables, TimeSteps span) {
    this.volume = volume;
    this.restorables = restorables;
    this.points = restorables.pointsIncludingDeleted();
    this.span = span;
    this.hashBackups =
        restorables.chains().stream()
            .flatMap(chain -> chain.diffs().hashBackupDiffs().stream())
            .map(StoredDiff::toGid)
            .collect(Collectors.toCollection(TreeSet::new));
  }

  /** The gaps that overlap the span, oldest first. */
  static List<Gap> find(
      ArchiveVolumeMetadata volume,
      RestorablePoints restorables,
      PointResolver images,
      TimeSteps span,
      Instant now)
      throws IOException {
    if (!volume.isLogged() || restorables.newest().isEmpty()) return List.of();
    BackupGapFinder found = new BackupGapFinder(volume, restorables, span);
    List<Gap> gaps = found.pastGaps();
    found
        .currentGapReason(images)
        .ifPresent(
            reason -> gaps.add(new Gap(found.points.getLast().unchangedUntil(), now, reason)));
    return gaps.stream().filter(gap -> span.overlaps(gap.from(), gap.to())).toList();
  }

  /** The points of one range have the same session and kind, so most ranges need not be read. */
  private List<Gap> pastGaps() {
    List<Gap> gaps = new ArrayList<>();
    List<PointRange> ranges = restorables.ranges();
    int index = 0;
    for (int i = 0; i < ranges.size(); i++) {
      PointRange range = ranges.get(i);
      if (i > 0) gapBetween(ranges.get(i - 1).last(), range.first(), index).ifPresent(gaps::add);
      if (hashBackups.contains(range.last().gid()))
        for (int at = 1; at < range.size(); at++)
          gapBetween(range.cut(at - 1), range.cut(at), index + at).ifPresent(gaps::add);
      index += range.size();
    }
    return gaps;
  }

  /**
   * @param index the index of the point at {@code after}
   */
  private Optional<Gap> gapBetween(Cut before, Cut after, int index) {
    if (!span.overlaps(before.time(), after.time())) return Optional.empty();
    return reason(before, after)
        .map(reason -> new Gap(points.get(index - 1).unchangedUntil(), after.time(), reason));
  }

  private Optional<String> reason(Cut before, Cut after) {
    boolean isBridged = !hashBackups.subSet(before.gid(), false, after.gid(), true).isEmpty();
    if (before.session() != after.session())
      return Optional.of(
          isBridged
              ? "the log was interrupted; a hash backup resumed continuous backup"
              : "the log was interrupted; continuous backup resumed with a new log");
    return isBridged && after.gid() > before.gid() + 1
        ? Optional.of("the archive has no log for this period; a hash backup bridged it")
        : Optional.empty();
  }

  /** Why no points can follow the newest one. Empty if the log may merely be late. */
  private Optional<String> currentGapReason(PointResolver images) throws IOException {
    int session = restorables.ranges().getLast().last().session();
    if (volume.sessions().nextNumber() > session + 1)
      return Optional.of("the log was interrupted; the new log has no restore point yet");
    return images.unrecoveredExcludedDiffs(volume.volume()).isEmpty()
        ? Optional.empty()
        : Optional.of("a diff after the newest point is missing or damaged");
  }
}
