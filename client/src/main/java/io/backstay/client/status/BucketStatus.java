package io.backstay.client.status;

import io.backstay.model.Point;
import io.backstay.policy.Plan;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * A bucket, as all reachable archives that use it report it together.
 *
 * @param lockSeconds the minimum time for which kept points stay locked; 0 for no locks
 * @param writable false while the group only reads the bucket
 * @param archives the reachable archives that use it
 * @param checked the oldest of their last successful checks; empty if one of them has none
 * @param neededBytes data of the kept points, and the copies of the recovery kit and the catalog
 * @param expiredBytes data that only waits for its lock to end, or for the next retention run
 * @param unknownBytes everything else at the last check, such as the series of a lost archive. Only
 *     a person deletes this. Empty until the bucket has been checked
 * @param lifecycleKnown whether the credentials allow reading the lifecycle rules
 * @param usage of the reachable archives together
 * @param errors why the bucket cannot be used at the moment, for people
 */
public record BucketStatus(
    String name,
    String address,
    long lockSeconds,
    boolean writable,
    List<String> archives,
    Optional<Instant> checked,
    long neededBytes,
    long expiredBytes,
    Optional<Long> unknownBytes,
    boolean lifecycleKnown,
    BucketInfo.BillableUsage usage,
    List<String> errors,
    List<VolumeUploads> volumes) {
  /**
   * The points that one archive has uploaded for one volume.
   *
   * @param points the number of restorable points
   * @param damagedPoints the number of kept points that cannot be restored
   * @param newest the time of the newest restorable point
   * @param lockedUntil until when nobody can destroy that point
   * @param verified when a verification or a drill last succeeded
   */
  public record VolumeUploads(
      String volume,
      String archive,
      int points,
      int damagedPoints,
      Optional<Instant> newest,
      Optional<Instant> lockedUntil,
      long neededBytes,
      long expiredBytes,
      Optional<Instant> verified) {}

  /**
   * All buckets, by name.
   *
   * @param replies the answers of the reachable servers
   */
  public static List<BucketStatus> fromReplies(Map<String, Reply.Volumes> replies) {
    return groupByName(replies).values().stream().map(BucketStatus::of).toList();
  }

  /** The facts about each bucket, by archive. */
  static SortedMap<String, SortedMap<String, BucketInfo>> groupByName(
      Map<String, Reply.Volumes> replies) {
    SortedMap<String, SortedMap<String, BucketInfo>> all = new TreeMap<>();
    replies.forEach((archive, reply) ->
        reply
            .buckets()
            .forEach(bucket ->
                all.computeIfAbsent(bucket.name(), _ -> new TreeMap<>()).put(archive, bucket)));
    return all;
  }

  private static BucketStatus of(SortedMap<String, BucketInfo> byArchive) {
    Collection<BucketInfo> all = byArchive.values();
    BucketInfo first = byArchive.firstEntry().getValue();
    List<VolumeUploads> volumes = new ArrayList<>();
    byArchive.forEach(
        (archive, info) -> info.copies().forEach(copy -> volumes.add(volume(archive, copy))));
    volumes.sort(Comparator.comparing(VolumeUploads::volume));
    List<BucketInfo.ContentCheckResult> checks =
        all.stream()
            .flatMap(bucket -> bucket.check().stream())
            .sorted(Comparator.comparing(BucketInfo.ContentCheckResult::time))
            .toList();
    boolean isChecked = checks.size() == all.size();
    return new BucketStatus(
        first.name(),
        first.address(),
        first.lockSeconds(),
        all.stream().allMatch(BucketInfo::writable),
        List.copyOf(byArchive.keySet()),
        checks.stream().findFirst().map(BucketInfo.ContentCheckResult::time).filter(_ -> isChecked),
        sum(volumes, VolumeUploads::neededBytes)
            + sum(checks, BucketInfo.ContentCheckResult::groupBytes),
        sum(volumes, VolumeUploads::expiredBytes),
        // Each archive knows only its own share of the total, so take the others' shares off too.
        isChecked
            ? Optional.of(
                Math.max(
                    0,
                    checks.getLast().totalBytes()
                        - sum(checks, result -> result.groupBytes() + result.seriesBytes())))
            : Optional.empty(),
        isChecked && checks.stream().allMatch(result -> result.lifecycle().isPresent()),
        new BucketInfo.BillableUsage(
            first.usage().month(),
            sum(all, bucket -> bucket.usage().writes()),
            sum(all, bucket -> bucket.usage().reads()),
            sum(all, bucket -> bucket.usage().downloadedBytes())),
        BucketDiagnoser.failures(byArchive),
        volumes);
  }

  private static <T> long sum(Collection<T> all, ToLongFunction<T> value) {
    return all.stream().mapToLong(value).sum();
  }

  private static VolumeUploads volume(String archive, BucketInfo.UploadedVolume copy) {
    return new VolumeUploads(
        copy.volume(),
        archive,
        copy.points(),
        copy.damage().map(BucketInfo.Damage::points).orElse(0),
        copy.newest().map(Point::time),
        copy.newest().flatMap(Point::lockedUntil),
        copy.neededBytes(),
        copy.expiredBytes(),
        copy.verified());
  }

  /** Such as "bucket cloud: 3 volumes, 1.2 GiB, locked for 30d". */
  public String summary() {
    // A recovered group has no uploads of its own to count, so show the size of the whole bucket.
    if (!writable)
      return "bucket %s: %s, %s"
          .formatted(
              name,
              unknownBytes
                  .map(unknown -> Plan.formatBytes(neededBytes + expiredBytes + unknown))
                  .orElse("not checked yet"),
              describeObjectLock());
    long count =
        volumes.stream()
            .filter(volume -> volume.points() > 0)
            .map(VolumeUploads::volume)
            .distinct()
            .count();
    return "bucket %s: %s, %s, %s"
        .formatted(
            name,
            PoolStatus.pluralize(count, "volume"),
            Plan.formatBytes(neededBytes + expiredBytes),
            describeObjectLock());
  }

  /** Such as "locked for 30d". */
  public String describeObjectLock() {
    if (!writable) return "read-only";
    return lockSeconds == 0
        ? "not locked"
        : "locked for " + Plan.formatDuration(Duration.ofSeconds(lockSeconds));
  }
}
