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
import java.util.Optional;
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

  private record Suspension(Set<Diff> causes, long startNanos) {
    boolean hasExpired(long nowNanos) {
      return nowNanos - startNanos > SUSPENSION_MAX.toNanos();
    }
  }

  /** A volume's readable restore points, and the unreadable diffs that hide later points. */
  private record PointListing(
      String volume, RestorablePoints points, List<UnreadableDiff> unreadable) {}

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
    PointListing listing = listPoints(volume);
    Optional<Suspension> suspension = suspensionOf(listing);
    suspension.ifPresentOrElse(
        current -> suspensions.put(volume.volume(), current),
        () -> suspensions.remove(volume.volume()));
    requireNotSuspended(listing, suspension);
    return listing.points();
  }

  /**
   * Returns the points for a dry run. Like a real run, it fails while retention is suspended, but
   * it does not start the seven-day limit.
   *
   * @throws BackstayException with {@link ErrorCode#WRONG_STATE} while retention is suspended
   */
  RestorablePoints listPointsForDryRun(ArchiveVolumeMetadata volume)
      throws BackstayException, IOException {
    PointListing listing = listPoints(volume);
    requireNotSuspended(listing, suspensionOf(listing));
    return listing.points();
  }

  private PointListing listPoints(ArchiveVolumeMetadata volume)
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
    return new PointListing(volume.volume(), listed, causes);
  }

  /** Each newly unreadable diff starts a new suspension, even if an earlier one has expired. */
  private Optional<Suspension> suspensionOf(PointListing listing) {
    if (listing.unreadable().isEmpty()) return Optional.empty();
    Set<Diff> causes =
        listing.unreadable().stream().map(UnreadableDiff::diff).collect(Collectors.toSet());
    Suspension stored = suspensions.get(listing.volume());
    boolean continues = stored != null && stored.causes().containsAll(causes);
    return Optional.of(continues ? stored : new Suspension(causes, nanoTime.getAsLong()));
  }

  private void requireNotSuspended(PointListing listing, Optional<Suspension> suspension)
      throws BackstayException {
    if (suspension.isPresent() && !suspension.get().hasExpired(nanoTime.getAsLong()))
      throw suspendedError(listing.volume(), listing.unreadable());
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
