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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Suspends a volume's retention while some of its diffs are unreadable, missing or corrupt. The
 * points after such a diff are not listed, so the policy cannot keep them, and their image would
 * appear to be unused.
 */
final class RetentionSuspender {
  /**
   * After this period, retention resumes and may delete the unlisted points. Otherwise, one bad
   * sector would eventually fill the disk.
   */
  private static final Duration SUSPENSION_MAX = Duration.ofDays(7);

  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final LongSupplier nanoTime;

  /** Keyed by volume. A restart of the archive extends all suspensions. */
  private final Map<String, Suspension> suspensions = new ConcurrentHashMap<>();

  private record Suspension(Set<Diff> causes, long startNanos) {}

  RetentionSuspender(DiffStoreRegistry diffStores, PointResolver points, LongSupplier nanoTime) {
    this.diffStores = diffStores;
    this.points = points;
    this.nanoTime = nanoTime;
  }

  /**
   * Returns the points on which retention may base its decisions. Once a suspension has expired,
   * the points behind the unreadable diffs are missing from the result.
   *
   * @throws BackstayException with {@link ErrorCode#WRONG_STATE} while retention is suspended
   */
  RestorablePoints listPointsUnlessSuspended(ArchiveVolumeMetadata volume)
      throws BackstayException, IOException {
    return listPointsUnlessSuspended(volume, suspensions);
  }

  /** Like {@link #listPointsUnlessSuspended}, but does not start or end a suspension. */
  RestorablePoints listPointsForDryRun(ArchiveVolumeMetadata volume)
      throws BackstayException, IOException {
    return listPointsUnlessSuspended(volume, new HashMap<>(suspensions));
  }

  private RestorablePoints listPointsUnlessSuspended(
      ArchiveVolumeMetadata volume, Map<String, Suspension> tracked)
      throws BackstayException, IOException {
    DiffStore diffs = diffStores.diffStore(volume.volume());
    if (diffs.hasRetryableDiffs()) diffs.retryUnreadable();
    // A diff can become readable or unreadable while the points are being listed.
    List<UnreadableDiff> before = diffs.excludedDiffs();
    RestorablePoints listed = points.restorablePoints(volume);
    // Retention always keeps the newest listed point, and thus the image that later diffs need.
    long newest = listed.newest().map(Point::gid).orElse(-1L);
    List<UnreadableDiff> causes =
        Stream.concat(before.stream(), diffs.excludedDiffs().stream())
            .filter(unreadable -> unreadable.diff().from().begin() < newest)
            .distinct()
            .toList();
    if (causes.isEmpty()) tracked.remove(volume.volume());
    else if (!hasSuspensionExpired(volume.volume(), causes, tracked))
      throw suspendedError(volume.volume(), causes);
    return listed;
  }

  /** Each newly unreadable diff starts a new suspension, even if an earlier one has expired. */
  private boolean hasSuspensionExpired(
      String volume, List<UnreadableDiff> unreadable, Map<String, Suspension> tracked) {
    Set<Diff> causes = unreadable.stream().map(UnreadableDiff::diff).collect(Collectors.toSet());
    long now = nanoTime.getAsLong();
    Suspension suspension =
        tracked.merge(
            volume,
            new Suspension(causes, now),
            (old, fresh) -> old.causes().containsAll(causes) ? old : fresh);
    return now - suspension.startNanos() > SUSPENSION_MAX.toNanos();
  }

  private static BackstayException suspendedError(String volume, List<UnreadableDiff> causes) {
    return ErrorCode.WRONG_STATE
        .exception("retention is suspended, because some restore points cannot be read")
        .attempted("remove old points of " + volume)
        .found(UnreadableDiff.summarizeList(causes, Diff::toString))
        .next(
            "check the archive's disk. Retention resumes when the files are readable again, or after %d days"
                .formatted(SUSPENSION_MAX.toDays()));
  }
}
