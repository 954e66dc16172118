package io.backstay.policy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.BucketFacts;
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
 * Chooses the archive that acts for a bucket. Users name a bucket like an archive (rule Q3), but
 * the catalog does not list buckets: the archives report the ones that they use.
 *
 * @param heard the answers of the reachable archives
 */
public record BucketChoice(CatalogView view, Map<String, Reply.Volumes> heard) {
  /**
   * Whether no server has this name, so that it is either a bucket or a mistake. False for null.
   */
  public static boolean mayBeBucket(CatalogView view, String name) {
    return name != null && view.server(name).isEmpty();
  }

  /** The names of all archives, which are the servers to ask. */
  public static List<String> archives(CatalogView view) {
    return view.servers(Role.ARCHIVE).stream().map(ServerRecord::name).sorted().toList();
  }

  /** Whether the name is that of a bucket, or an unreachable archive may know it as one. */
  public boolean mayExist(String name) {
    return mayBeBucket(view, name)
        && (!users(name).isEmpty() || !heard.keySet().containsAll(archives(view)));
  }

  /** The reachable archives that use the bucket. */
  public List<String> users(String bucket) {
    return archives(view).stream().filter(archive -> facts(archive, bucket).isPresent()).toList();
  }

  private Optional<BucketFacts> facts(String archive, String bucket) {
    return Optional.ofNullable(heard.get(archive)).flatMap(all -> all.bucket(bucket));
  }

  /** The series of all reachable archives in a bucket. */
  public List<BucketFacts.Copy> copies(String bucket) {
    return users(bucket).stream()
        .flatMap(archive -> facts(archive, bucket).orElseThrow().copies().stream())
        .toList();
  }

  /** The archive of the volume that uploaded it last, or else the primary or another one. */
  public String forVolume(String bucket, ProtectionRecord record) throws RefusedException {
    return first(bucket, preferred(bucket, record));
  }

  /** Like {@link #forVolume}, but any archive will do, because it only lists the points. */
  public String forListing(String bucket, ProtectionRecord record) throws RefusedException {
    return first(
        bucket,
        Stream.concat(preferred(bucket, record).stream(), archives(view).stream())
            .distinct()
            .toList());
  }

  private List<String> preferred(String bucket, ProtectionRecord record) {
    Function<String, Instant> uploaded =
        archive ->
            facts(archive, bucket)
                .flatMap(one -> one.copy(record.volume()))
                .flatMap(BucketFacts.Copy::uploaded)
                .orElse(Instant.MIN);
    return Stream.concat(Stream.of(record.primary()), record.copiesBut(record.primary()).stream())
        .sorted(Comparator.comparing(uploaded).reversed())
        .toList();
  }

  /**
   * The first of the candidates that uses the bucket.
   *
   * @throws RefusedException {@code unreachable} if one of them did not answer, otherwise {@code
   *     unknown-server}
   */
  public String first(String bucket, List<String> candidates) throws RefusedException {
    for (String archive : candidates) if (facts(archive, bucket).isPresent()) return archive;
    for (String archive : candidates)
      if (!heard.containsKey(archive))
        throw new RefusedException(
            Refusal.of(RefusalCode.UNREACHABLE, archive + " cannot be reached")
                .attempted("find an archive or a bucket named " + bucket)
                .found("there is no such archive, and only archives know the buckets")
                .next("check the name, and the servers with 'backstay status'"));
    if (users(bucket).isEmpty())
      throw new RefusedException(
          view.absent(
              Refusal.of(
                      RefusalCode.UNKNOWN_SERVER,
                      "there is no archive server '%s', and no such bucket".formatted(bucket))
                  .found(String.join(", ", archives(view)))
                  .next("to see the group's servers and buckets: backstay status")));
    throw new RefusedException(
        Refusal.of(
                RefusalCode.UNKNOWN_SERVER,
                "%s does not use the bucket %s".formatted(candidates.getFirst(), bucket))
            .found("it is used by " + String.join(", ", users(bucket)))
            .next(
                "use one of these archives, or repeat 'backstay bucket add' with all the archives that need it"));
  }

  /**
   * Adapts a failed search for a point to a bucket. The usual advice is about the archive's points.
   */
  public static RefusedException explained(RefusedException failure, String volume, String bucket) {
    if (failure.refusal().code() != RefusalCode.POINT_NOT_FOUND) return failure;
    return new RefusedException(
        failure
            .refusal()
            .attempted("find the point in " + bucket)
            .next(
                "choose one with --gid from: backstay point list %s --archive %s"
                    .formatted(volume, bucket)));
  }
}
