package io.backstay.archive.retention;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.chain.Diff;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Suspends retention while diffs are unreadable because of an error that may be temporary. The
 * points after such a diff are not listed, so the policy cannot keep them, and their image would
 * appear to be unused.
 */
final class UnreadableDiffGuard {
  /** After this period, the diffs count as lost, so that one bad sector cannot fill the disk. */
  private static final Duration SUSPENSION_MAX = Duration.ofDays(7);

  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final LongSupplier nanoTime;

  /** Keyed by volume. A restart of the archive extends all suspensions. */
  private final Map<String, Suspension> suspensions = new ConcurrentHashMap<>();

  private record Suspension(Set<Diff> gaps, long startNanos) {}

  UnreadableDiffGuard(DiffStoreRegistry diffStores, PointResolver points, LongSupplier nanoTime) {
    this.diffStores = diffStores;
    this.points = points;
    this.nanoTime = nanoTime;
  }

  /**
   * Returns the points on which retention may base its decisions.
   *
   * @throws BackstayException with {@link ErrorCode#WRONG_STATE} while retention is suspended
   */
  RestorablePoints requireAllPoints(ArchiveVolumeMetadata volume)
      throws BackstayException, IOException {
    DiffStore diffs = diffStores.diffStore(volume.volume());
    if (diffs.hasRetryableDiffs()) diffs.retryUnreadable();
    // A diff can become readable or unreadable while the points are being listed.
    List<UnreadableDiff> before = retryableGaps(diffs);
    RestorablePoints listed = points.restorablePoints(volume);
    // Diffs after the newest listed point are safe, because retention always keeps that point.
    long newest = listed.newest().map(Point::gid).orElse(-1L);
    List<UnreadableDiff> gaps =
        Stream.concat(before.stream(), retryableGaps(diffs).stream())
            .filter(gap -> gap.diff().from().begin() < newest)
            .distinct()
            .toList();
    if (gaps.isEmpty()) suspensions.remove(volume.volume());
    else if (!hasSuspensionExpired(volume.volume(), gaps))
      throw suspendedError(volume.volume(), gaps);
    return listed;
  }

  private static List<UnreadableDiff> retryableGaps(DiffStore diffs) {
    return diffs.hasRetryableDiffs() ? diffs.excludedDiffs() : List.of();
  }

  /** Each new gap starts a new suspension, even if an older gap already counts as lost. */
  private boolean hasSuspensionExpired(String volume, List<UnreadableDiff> unreadable) {
    Set<Diff> gaps = unreadable.stream().map(UnreadableDiff::diff).collect(Collectors.toSet());
    long now = nanoTime.getAsLong();
    Suspension suspension =
        suspensions.merge(
            volume,
            new Suspension(gaps, now),
            (old, fresh) -> old.gaps().containsAll(gaps) ? old : fresh);
    return now - suspension.startNanos() > SUSPENSION_MAX.toNanos();
  }

  private static BackstayException suspendedError(String volume, List<UnreadableDiff> gaps) {
    return ErrorCode.WRONG_STATE
        .exception("retention is suspended, because some restore points cannot be read")
        .attempted("remove old points of " + volume)
        .found(UnreadableDiff.summarizeList(gaps, Diff::toString))
        .next(
            "check the archive's disk. Retention resumes when the files are readable again, or after %d days"
                .formatted(SUSPENSION_MAX.toDays()));
  }
}
