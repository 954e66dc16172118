package io.backstay.workflow.replication;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ArchiveSelector;
import io.backstay.policy.BucketDownloadEstimate;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The source and the destination archive of a replication.
 *
 * @param record a record that names both archives
 * @param known whether both archives already have this record
 * @param existsAtDestination whether the destination knows the volume, perhaps with an older record
 * @param isRefill whether the record already lists the destination; null means false
 * @param isUpload whether {@code to} is a bucket; null means false
 * @param forBucketDownload present if the destination archive downloads a point from a bucket
 */
public record ReplicatePlan(
    Head head,
    VolumeRecord record,
    String archive,
    String to,
    long bytesPerSecondMax,
    boolean known,
    boolean existsAtDestination,
    Boolean isRefill,
    @JsonInclude(JsonInclude.Include.NON_NULL) Boolean isUpload,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<BucketDownload> forBucketDownload)
    implements Plan {
  /**
   * The point to download.
   *
   * @param isSourceLost whether the storage server is unreachable or no longer knows the volume
   */
  public record BucketDownload(BucketDownloadEstimate bucket, long gid, boolean isSourceLost) {}

  /** The archive uploads to the bucket. The volume's record does not list buckets. */
  public static ReplicatePlan forBucketUpload(
      Head head, VolumeRecord record, String archive, String bucket, long bytesPerSecondMax) {
    return new ReplicatePlan(
        head,
        record,
        archive,
        bucket,
        bytesPerSecondMax,
        true,
        true,
        false,
        true,
        Optional.empty());
  }

  /**
   * The archive downloads a point. If it does not have the volume, the volume is added first.
   *
   * @param info what that archive knows about the volume
   */
  public static ReplicatePlan forBucketDownload(
      Head head,
      VolumeRecord record,
      String archive,
      long bytesPerSecondMax,
      Optional<Reply.VolumeInfo> info,
      BucketDownload bucketDownload) {
    VolumeRecord next =
        record.allArchives().contains(archive) ? record : record.withReplica(archive);
    boolean existsAtDestination =
        info.filter(known -> known.recordVersion() >= record.createdVersion().orElse(0L))
            .isPresent();
    boolean isRefill = next.equals(record);
    return new ReplicatePlan(
        head,
        next,
        archive,
        archive,
        bytesPerSecondMax,
        existsAtDestination && isRefill,
        existsAtDestination,
        isRefill,
        null,
        Optional.of(bucketDownload));
  }

  /** The copy that the points come from: the bucket, or else the archive. */
  public String source() {
    return forBucketDownload.map(bucketDownload -> bucketDownload.bucket().name()).orElse(archive);
  }

  /**
   * The servers other than the destination that need the record. A refill leaves the record
   * unchanged, so it works even if the storage server is lost too. A fetch from a bucket also skips
   * a lost storage server, which gets the record when the volume is restored.
   */
  public List<String> serversNeedingRecord() {
    return Boolean.TRUE.equals(isRefill)
            || forBucketDownload.filter(BucketDownload::isSourceLost).isPresent()
        ? List.of(archive)
        : record.archiveAndStorage(archive);
  }

  /**
   * @param from one of the volume's archives; empty for its primary archive
   * @param info the volume's facts by server name; servers that do not know the volume are omitted
   * @throws BackstayException {@code bad-input}, {@code unknown-server}, or {@code already-exists}
   *     if the destination is the primary archive
   */
  public static ReplicatePlan choose(
      Head head,
      CatalogView view,
      VolumeRecord record,
      Optional<String> from,
      String to,
      long bytesPerSecondMax,
      Map<String, Reply.VolumeInfo> info)
      throws BackstayException {
    String source = ArchiveSelector.select(view, record, from).name();
    // A schedule might ask to replicate to the archive that has the only copy. Refuse that.
    if (source.equals(to) && record.allArchives().size() == 1)
      throw ErrorCode.WRONG_STATE
          .exception("%s has the only copy of %s".formatted(to, record.volume()))
          .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
          .next("specify a different archive with --to; 'backstay status' lists the archives");
    if (source.equals(to))
      throw new BackstayException(
          ErrorInfo.of(
                  from.isPresent() ? ErrorCode.BAD_INPUT : ErrorCode.ALREADY_EXISTS,
                  from.isPresent()
                      ? "--archive and --to specify the same archive"
                      : "%s is already the primary archive of %s".formatted(to, record.volume()))
              .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
              .next("specify a different archive with --to; 'backstay status' lists the archives"));
    VolumeRecord next = record.allArchives().contains(to) ? record : record.withReplica(to);
    // The destination receives newer records along with the data. If the destination's record
    // predates this volume, the data there belongs to an earlier volume with the same name.
    boolean existsAtDestination =
        info.containsKey(to) && info.get(to).recordVersion() >= record.createdVersion().orElse(0L);
    boolean known = existsAtDestination && hasCurrentRecord(next, info.get(source));
    return new ReplicatePlan(
        head,
        next,
        source,
        to,
        bytesPerSecondMax,
        known,
        existsAtDestination,
        next.equals(record),
        null,
        Optional.empty());
  }

  /**
   * Looks up the destination archive.
   *
   * @param seedHost host of the seed file
   * @throws BackstayException {@code unknown-server}, or {@code bad-input} if the archive is not on
   *     that host
   */
  public static ServerRecord resolveDestination(
      CatalogView view, String name, Optional<String> seedHost) throws BackstayException {
    ServerRecord archive = new ServerResolver(view).byName(name, Role.ARCHIVE);
    if (seedHost.isEmpty() || seedHost.get().equals(archive.host())) return archive;
    throw ErrorCode.BAD_INPUT
        .exception("the seed file must be on the same host as the receiving archive")
        .found("%s is on host %s".formatted(name, archive.host()))
        .next("copy the file to that host, then use --seed %s:/path".formatted(archive.host()));
  }

  private static boolean hasCurrentRecord(VolumeRecord record, Reply.VolumeInfo info) {
    return info != null && info.recordVersion() >= record.version();
  }

  @Override
  public String volume() {
    return record.volume();
  }

  @Override
  public String server() {
    return archive;
  }

  @Override
  public String description() {
    if (forBucketDownload.isPresent())
      return "fetch gid %d of %s to %s %s%s"
          .formatted(
              forBucketDownload.get().gid(),
              volume(),
              to,
              forBucketDownload.get().bucket().description(),
              Plan.formatRateLimit(bytesPerSecondMax));
    return "replicate %s from %s to %s%s"
        .formatted(volume(), archive, to, Plan.formatRateLimit(bytesPerSecondMax));
  }
}
