package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.BucketInfo;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Chooses the archive that acts for a bucket. Users name a bucket like an archive, but the catalog
 * does not list buckets: the archives report the ones that they use.
 *
 * @param replies the answers of the reachable archives
 */
public record BucketArchiveSelector(CatalogView view, Map<String, Reply.Volumes> replies) {
  /**
   * Whether no server has this name, so that it is either a bucket or a mistake. False for null.
   */
  public static boolean mayBeBucket(CatalogView view, String name) {
    return name != null && view.findServer(name).isEmpty();
  }

  /** The names of all archives, which are the servers to ask. */
  public static List<String> allArchiveNames(CatalogView view) {
    return view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).sorted().toList();
  }

  /** Whether the name is that of a bucket, or an unreachable archive may know it as one. */
  public boolean bucketMayExist(String name) {
    return mayBeBucket(view, name)
        && (!archivesUsing(name).isEmpty() || !replies.keySet().containsAll(allArchiveNames(view)));
  }

  /** The reachable archives that use the bucket. */
  public List<String> archivesUsing(String bucket) {
    return allArchiveNames(view).stream()
        .filter(archive -> info(archive, bucket).isPresent())
        .toList();
  }

  private Optional<BucketInfo> info(String archive, String bucket) {
    return Optional.ofNullable(replies.get(archive)).flatMap(all -> all.findBucket(bucket));
  }

  /** The series of all reachable archives in a bucket. */
  public List<BucketInfo.UploadedVolume> copiesInBucket(String bucket) {
    return archivesUsing(bucket).stream()
        .flatMap(archive -> info(archive, bucket).orElseThrow().copies().stream())
        .toList();
  }

  /** The archive of the volume that uploaded it last, or else the primary or another one. */
  public String archiveForVolume(String bucket, VolumeRecord record) throws BackstayException {
    return firstArchiveUsing(bucket, preferred(bucket, record));
  }

  /** Like {@link #archiveForVolume}, but any archive will do, because it only lists the points. */
  public String archiveForListing(String bucket, VolumeRecord record) throws BackstayException {
    return firstArchiveUsing(
        bucket,
        Stream.concat(preferred(bucket, record).stream(), allArchiveNames(view).stream())
            .distinct()
            .toList());
  }

  private List<String> preferred(String bucket, VolumeRecord record) {
    Function<String, Instant> uploaded =
        archive ->
            info(archive, bucket)
                .flatMap(info -> info.findUploadedVolume(record.volume()))
                .flatMap(BucketInfo.UploadedVolume::uploaded)
                .orElse(Instant.MIN);
    return Stream.concat(
            Stream.of(record.primary()), record.allArchivesExcept(record.primary()).stream())
        .sorted(Comparator.comparing(uploaded).reversed())
        .toList();
  }

  /**
   * The first of the candidates that uses the bucket.
   *
   * @throws BackstayException {@code unreachable} if one of them did not answer, otherwise {@code
   *     unknown-server}
   */
  public String firstArchiveUsing(String bucket, List<String> candidates) throws BackstayException {
    for (String archive : candidates) if (info(archive, bucket).isPresent()) return archive;
    for (String archive : candidates)
      if (!replies.containsKey(archive))
        throw ErrorCode.UNREACHABLE
            .exception(archive + " cannot be reached")
            .attempted("find an archive or a bucket named " + bucket)
            .found("there is no such archive, and only archives know the buckets")
            .next("check the name, and the servers with 'backstay status'");
    if (archivesUsing(bucket).isEmpty())
      throw new BackstayException(
          view.notFoundError(
              ErrorInfo.of(
                      ErrorCode.UNKNOWN_SERVER,
                      "there is no archive server '%s', and no such bucket".formatted(bucket))
                  .found(String.join(", ", allArchiveNames(view)))
                  .next("to see the group's servers and buckets: backstay status")));
    throw ErrorCode.UNKNOWN_SERVER
        .exception("%s does not use the bucket %s".formatted(candidates.getFirst(), bucket))
        .found("it is used by " + String.join(", ", archivesUsing(bucket)))
        .next(
            "use one of these archives, or repeat 'backstay bucket add' with all the archives that need it");
  }

  /**
   * Adapts a failed search for a point to a bucket. The usual advice is about the archive's points.
   */
  public static BackstayException toBucketPointNotFound(
      BackstayException failure, String volume, String bucket) {
    if (failure.error().code() != ErrorCode.POINT_NOT_FOUND) return failure;
    return new BackstayException(
        failure
            .error()
            .attempted("find the point in " + bucket)
            .next(
                "choose one with --gid from: backstay point list %s --archive %s"
                    .formatted(volume, bucket)));
  }
}
