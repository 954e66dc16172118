package io.backstay.workflow.replication;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.ArchiveChoice;
import io.backstay.policy.BucketUse;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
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
 * @param there whether the destination knows the volume, perhaps with an older record
 * @param isRefill whether the record already lists the destination; null means false
 * @param isUpload whether {@code to} is a bucket; null means false
 * @param fetch present if the destination archive downloads a point from a bucket
 */
public record ReplicatePlan(
    Head head,
    ProtectionRecord record,
    String archive,
    String to,
    long bytesPerSecondMax,
    boolean known,
    boolean there,
    Boolean isRefill,
    @JsonInclude(JsonInclude.Include.NON_NULL) Boolean isUpload,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<Fetch> fetch)
    implements Plan {
  /**
   * The point to download.
   *
   * @param isSourceLost whether the storage server is unreachable or no longer knows the volume
   */
  public record Fetch(BucketUse bucket, long gid, boolean isSourceLost) {}

  /** The archive uploads to the bucket. The volume's record does not list buckets. */
  public static ReplicatePlan upload(
      Head head, ProtectionRecord record, String archive, String bucket, long bytesPerSecondMax) {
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
   * @param facts what that archive knows about the volume
   */
  public static ReplicatePlan fetch(
      Head head,
      ProtectionRecord record,
      String archive,
      long bytesPerSecondMax,
      Optional<Reply.VolumeFacts> facts,
      Fetch fetch) {
    ProtectionRecord next =
        record.copies().contains(archive) ? record : record.withReplica(archive);
    boolean there =
        facts.filter(known -> known.recordVersion() >= record.born().orElse(0L)).isPresent();
    boolean isRefill = next.equals(record);
    return new ReplicatePlan(
        head,
        next,
        archive,
        archive,
        bytesPerSecondMax,
        there && isRefill,
        there,
        isRefill,
        null,
        Optional.of(fetch));
  }

  /** The copy that the points come from: the bucket, or else the archive. */
  public String source() {
    return fetch.map(one -> one.bucket().name()).orElse(archive);
  }

  /**
   * The servers other than the destination that need the record. A refill leaves the record
   * unchanged, so it works even if the storage server is lost too. A fetch from a bucket also skips
   * a lost storage server, which gets the record when the volume is restored.
   */
  public List<String> told() {
    return Boolean.TRUE.equals(isRefill) || fetch.filter(Fetch::isSourceLost).isPresent()
        ? List.of(archive)
        : record.archiveAndStorage(archive);
  }

  /**
   * @param from one of the volume's archives; empty for its primary archive
   * @param facts the volume's facts by server name; servers that do not know the volume are omitted
   * @throws RefusedException {@code bad-input}, {@code unknown-server}, or {@code already-exists}
   *     if the destination is the primary archive
   */
  public static ReplicatePlan choose(
      Head head,
      CatalogView view,
      ProtectionRecord record,
      Optional<String> from,
      String to,
      long bytesPerSecondMax,
      Map<String, Reply.VolumeFacts> facts)
      throws RefusedException {
    String source = ArchiveChoice.of(view, record, from).name();
    // A schedule might ask to replicate to the archive that has the only copy. Refuse that.
    if (source.equals(to) && record.copies().size() == 1)
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "%s has the only copy of %s".formatted(to, record.volume()))
              .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
              .next("specify a different archive with --to; 'backstay status' lists the archives"));
    if (source.equals(to))
      throw new RefusedException(
          Refusal.of(
                  from.isPresent() ? RefusalCode.BAD_INPUT : RefusalCode.ALREADY_EXISTS,
                  from.isPresent()
                      ? "--archive and --to specify the same archive"
                      : "%s is already the primary archive of %s".formatted(to, record.volume()))
              .attempted("replicate %s from %s to %s".formatted(record.volume(), source, to))
              .next("specify a different archive with --to; 'backstay status' lists the archives"));
    ProtectionRecord next = record.copies().contains(to) ? record : record.withReplica(to);
    // The destination receives newer records along with the data. If the destination's record
    // predates this volume, the data there belongs to an earlier volume with the same name (rule
    // R0).
    boolean there =
        facts.containsKey(to) && facts.get(to).recordVersion() >= record.born().orElse(0L);
    boolean known = there && isUnder(next, facts.get(source));
    return new ReplicatePlan(
        head,
        next,
        source,
        to,
        bytesPerSecondMax,
        known,
        there,
        next.equals(record),
        null,
        Optional.empty());
  }

  /**
   * Looks up the destination archive.
   *
   * @param seedNode host of the seed file
   * @throws RefusedException {@code unknown-server}, or {@code bad-input} if the archive is not on
   *     that host
   */
  public static ServerRecord target(CatalogView view, String name, Optional<String> seedNode)
      throws RefusedException {
    ServerRecord archive = new GroupServers(view).named(name, Role.ARCHIVE);
    if (seedNode.isEmpty() || seedNode.get().equals(archive.node())) return archive;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.BAD_INPUT,
                "the seed file must be on the same host as the receiving archive")
            .found("%s is on host %s".formatted(name, archive.node()))
            .next(
                "copy the file to that host, then use --seed %s:/path".formatted(archive.node())));
  }

  private static boolean isUnder(ProtectionRecord record, Reply.VolumeFacts facts) {
    return facts != null && facts.recordVersion() >= record.version();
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
  public String words() {
    if (fetch.isPresent())
      return "fetch gid %d of %s to %s %s%s"
          .formatted(
              fetch.get().gid(),
              volume(),
              to,
              fetch.get().bucket().words(),
              Plan.rate(bytesPerSecondMax));
    return "replicate %s from %s to %s%s"
        .formatted(volume(), archive, to, Plan.rate(bytesPerSecondMax));
  }
}
