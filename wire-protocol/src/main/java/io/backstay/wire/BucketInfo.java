package io.backstay.wire;

import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What one archive knows about a bucket. Contains no secrets.
 *
 * @param address for people
 * @param lockSeconds the minimum time for which kept points stay locked; 0 for no locks
 * @param writable false while the group only reads the bucket
 * @param since when the archive began to use the bucket, or last started
 * @param checking whether a check is running or has been requested
 * @param error why the last check failed
 * @param check the last successful check
 * @param copies one for each volume that the archive has uploaded, or was asked to
 * @param volumes all volumes of the group that had points in the bucket at the last check,
 *     whichever archive uploaded them, each with the time of its newest point. For a volume that
 *     needs no fetch, the time of its last upload stands in, which saves reading its records
 */
public record BucketInfo(
    String name,
    String address,
    long lockSeconds,
    boolean writable,
    Instant since,
    boolean checking,
    Optional<ErrorInfo> error,
    Optional<ContentCheckResult> check,
    BillableUsage usage,
    List<UploadedVolume> copies,
    Map<String, Instant> volumes) {
  /** How often an archive checks each bucket. */
  public static final Duration CHECK_INTERVAL = Duration.ofDays(1);

  /**
   * The outcome of listing the whole bucket.
   *
   * @param totalBytes of all objects, including those of other archives and old versions
   * @param groupBytes of this archive's copies of the recovery kit and the catalog
   * @param seriesBytes of the series that this archive writes to
   * @param hidden objects that somebody has overwritten or covered with a delete marker
   * @param cold objects in a storage class that cannot be read at once
   * @param lifecycle names of the lifecycle rules that expire or freeze objects; empty if the rules
   *     cannot be read
   */
  public record ContentCheckResult(
      Instant time,
      long totalBytes,
      long groupBytes,
      long seriesBytes,
      long hidden,
      long cold,
      Optional<List<String>> lifecycle) {}

  /**
   * What the store may charge for.
   *
   * @param month in UTC, such as "2026-12"
   * @param writes PUT and LIST requests, including lock extensions
   * @param reads GET, HEAD and DELETE requests
   */
  public record BillableUsage(String month, long writes, long reads, long downloadedBytes) {}

  /**
   * The points of one volume that this archive has uploaded.
   *
   * @param points the number of restorable points
   * @param newest the newest restorable point, with the end of its lock
   * @param neededBytes data of the points that the policy keeps
   * @param expiredBytes data that only waits for its lock to end, or for the next retention run
   * @param damage describes the points that cannot be restored, if there are any
   * @param uploaded when an upload last ended with all points in the bucket
   * @param verified when a verification or a drill last succeeded
   * @param error why the last attempt to upload failed
   */
  public record UploadedVolume(
      String volume,
      int points,
      Optional<Point> newest,
      long neededBytes,
      long expiredBytes,
      Optional<Damage> damage,
      Optional<Instant> uploaded,
      Optional<Instant> verified,
      Optional<ErrorInfo> error,
      Reply.RetentionInfo retention) {}

  /**
   * @param points the number of points that cannot be restored
   * @param ofNewest whether the last uploaded point is one of them
   * @param found the first cause, for people
   */
  public record Damage(int points, boolean ofNewest, String found) {}

  public Optional<UploadedVolume> findUploadedVolume(String volume) {
    return copies.stream().filter(copy -> copy.volume().equals(volume)).findFirst();
  }

  /** Whether the bucket may have points of the volume. True as long as that is unknown. */
  public boolean mayContainVolume(String volume) {
    return check.isEmpty() || newestPointTime(volume).isPresent();
  }

  /** The time of the volume's newest point, as far as this archive knows. */
  public Optional<Instant> newestPointTime(String volume) {
    return Stream.concat(
            Stream.ofNullable(volumes.get(volume)),
            findUploadedVolume(volume).flatMap(UploadedVolume::newest).map(Point::time).stream())
        .max(Comparator.naturalOrder());
  }
}
