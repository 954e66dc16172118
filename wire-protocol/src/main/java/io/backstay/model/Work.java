package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.Objects;
import java.util.Optional;

/**
 * The request that starts an operation on a server, with all its parameters. Repeating an operation
 * id with the same work attaches to the operation or returns its result. Repeating it with
 * different work is refused as {@link ErrorCode#INPUT_MISMATCH}.
 */
public sealed interface Work {
  /** Work performed by a storage server. */
  sealed interface StorageWork extends Work {}

  /** Work in which a storage server restores a volume in place. */
  sealed interface InPlaceWork extends StorageWork permits RestoreInPlaceRequest {}

  /** Work performed by an archive. */
  sealed interface ArchiveWork extends Work {}

  /** Work on an archive's pool of disks. */
  sealed interface ForPool extends Work permits PoolWork {}

  /** Work that an archive does with a volume's copy in a bucket. */
  sealed interface ForBucket extends ArchiveWork permits BucketWork {}

  /** Work in which an archive checks or repairs its data. */
  sealed interface IntegrityWork extends ArchiveWork
      permits HealRequest, RestoreDrillRequest, ScrubRequest, VerifySourceRequest {}

  /** Work that gives the server a new version of the volume's record. */
  sealed interface RecordUpdate extends Work {
    SignedContent record();
  }

  /** Work in which a storage server sends a volume, or its changes, to an archive. */
  sealed interface Backup extends StorageWork {
    /** The archive's server name. */
    String archive();

    /** The archive's address, as host:port. */
    String archiveAddress();

    /** The rate limit; 0 for no limit. */
    long bytesPerSecondMax();
  }

  OperationKind kind();

  /** Whether the work may destroy data that is still wanted. */
  default boolean isDestructive() {
    return kind().isDestructive();
  }

  /**
   * The operator's {@link Grant}, if the work needs one. The run does not store the grant: the
   * worker fetches it from the catalog when starting the work.
   */
  default Optional<SignedContent> grant() {
    return Optional.empty();
  }

  /** A copy of this work with the given grant. */
  default Work withGrant(Optional<SignedContent> grant) {
    return this;
  }

  /** A copy of this work without its grant, used to recognise a repeated start command. */
  default Work withoutGrant() {
    return withGrant(Optional.empty());
  }

  /** Storage or archive: add the volume with this record. */
  record AddVolume(SignedContent record) implements StorageWork, ArchiveWork {
    public AddVolume {
      Objects.requireNonNull(record, "record");
    }

    @Override
    public OperationKind kind() {
      return OperationKind.ADD_VOLUME;
    }
  }

  /**
   * Storage or archive: use this record, which sets a new volume size. An archive then accepts
   * images of up to that size. A storage server enlarges the volume while serving it.
   */
  record Resize(SignedContent record) implements RecordUpdate, StorageWork, ArchiveWork {
    public Resize {
      Objects.requireNonNull(record, "record");
    }

    @Override
    public OperationKind kind() {
      return OperationKind.RESIZE;
    }
  }

  /**
   * Storage or archive: switch to this record, which has new settings for the log or the replicas.
   * Proxies and archives also receive the record together with the log.
   */
  record SetVolume(SignedContent record) implements RecordUpdate, StorageWork, ArchiveWork {
    public SetVolume {
      Objects.requireNonNull(record, "record");
    }

    @Override
    public OperationKind kind() {
      return OperationKind.SET_VOLUME;
    }
  }

  /**
   * Storage, archive or proxy: forget the volume. An archive destroys all its points, and a proxy
   * destroys its diffs. The storage server keeps the volume's data unless its deletion was
   * requested.
   *
   * @param deleteData whether to also delete the data file, if the storage server created it
   */
  record DeleteVolume(Optional<SignedContent> grant, boolean deleteData)
      implements StorageWork, ArchiveWork {

    /** Creates a request that keeps the data. */
    public DeleteVolume(Optional<SignedContent> grant) {
      this(grant, false);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.DELETE_VOLUME;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new DeleteVolume(given, deleteData);
    }

    /** The target in the {@link Grant}. */
    public String grantTarget() {
      return grantTarget(deleteData);
    }

    /** Like {@link #grantTarget()}, for the given value of {@code deleteData}. */
    public static String grantTarget(boolean deleteData) {
      return deleteData ? "data" : "";
    }
  }

  /**
   * Storage server: send the whole volume to the archive.
   *
   * @param archive server name
   * @param archiveAddress host:port
   * @param bytesPerSecondMax 0 for no limit
   */
  record FullBackup(String archive, String archiveAddress, long bytesPerSecondMax)
      implements Backup {
    public FullBackup {
      Names.requireValid("server", archive);
      Objects.requireNonNull(archiveAddress, "archiveAddress");
      if (bytesPerSecondMax < 0)
        throw new IllegalArgumentException("rate limit is negative: " + bytesPerSecondMax);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.FULL_BACKUP;
    }
  }

  /**
   * Storage server: bring the archive up to date by sending only the differences from its newest
   * point. The parameters are those of {@link FullBackup}.
   */
  record HashBackup(String archive, String archiveAddress, long bytesPerSecondMax)
      implements Backup {
    public HashBackup {
      Names.requireValid("server", archive);
      Objects.requireNonNull(archiveAddress, "archiveAddress");
      if (bytesPerSecondMax < 0)
        throw new IllegalArgumentException("rate limit is negative: " + bytesPerSecondMax);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.HASH_BACKUP;
    }
  }

  /**
   * Archive: write the image of {@code gid} to a target. The operation takes a hold instead of a
   * reservation.
   *
   * @param host the host to restore to
   * @param receiver the storage server on that host, which writes the data; empty if the archive
   *     writes the target itself
   * @param overwrite whether a non-empty target may be overwritten, which requires the grant
   */
  record Restore(
      long gid,
      String host,
      Optional<RestoreReceiver> receiver,
      String path,
      OverwriteMode overwrite,
      long bytesPerSecondMax,
      Optional<SignedContent> grant)
      implements ArchiveWork {
    /**
     * Marks a file in a restore directory that the archive deletes after a week, if it is
     * unchanged.
     */
    public static final String TEMPORARY_SUFFIX = ".temporary.img";

    public Restore {
      Names.requireValid("host", host);
      Objects.requireNonNull(overwrite, "overwrite");
      if (!path.startsWith("/"))
        throw new IllegalArgumentException("target path is not absolute: " + path);
      if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
      if (bytesPerSecondMax < 0)
        throw new IllegalArgumentException("rate limit is negative: " + bytesPerSecondMax);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.RESTORE;
    }

    @Override
    public boolean isDestructive() {
      return overwrite == OverwriteMode.OVERWRITE;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new Restore(gid, host, receiver, path, overwrite, bytesPerSecondMax, given);
    }
  }

  /** A storage server that writes restored data for an archive; {@code address} is host:port. */
  record RestoreReceiver(String server, String address) {
    public RestoreReceiver {
      Names.requireValid("server", server);
      Objects.requireNonNull(address, "address");
    }
  }

  /** Whether a restore may overwrite a target that contains data. */
  enum OverwriteMode {
    ONLY_EMPTY,
    OVERWRITE
  }

  /** Archive: read point {@code gid} and verify its stored checksums and source hashes. */
  record Verify(long gid, long bytesPerSecondMax) implements ArchiveWork {
    public Verify {
      if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.VERIFY;
    }
  }

  /** Archive: delete one point. The newest point and held points cannot be deleted. */
  record DeletePoint(long gid, Optional<SignedContent> grant) implements ArchiveWork {
    @Override
    public OperationKind kind() {
      return OperationKind.DELETE_POINT;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new DeletePoint(gid, given);
    }
  }

  /**
   * Storage server: take a snapshot of all writes acknowledged so far. A retry returns the same
   * snapshot.
   */
  record Snapshot(Optional<String> label) implements StorageWork {
    @Override
    public OperationKind kind() {
      return OperationKind.SNAPSHOT;
    }
  }

  /**
   * Archive: write the diffs up to {@code gid} into the base image. Earlier points can no longer be
   * restored, so this needs a grant.
   */
  record Apply(long gid, Optional<SignedContent> grant) implements ArchiveWork {
    public Apply {
      if (gid < 0) throw new IllegalArgumentException("gid is negative: " + gid);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.APPLY;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new Apply(gid, given);
    }
  }

  /**
   * Archive: merge the adjacent diffs between two gids into as few diffs as explicit snapshots and
   * holds allow. The other points in between can no longer be restored, so this needs a grant.
   */
  record Merge(long fromGid, long toGid, Optional<SignedContent> grant) implements ArchiveWork {
    public Merge {
      if (fromGid < 0 || fromGid >= toGid)
        throw new IllegalArgumentException(
            "cannot merge from gid %d to %d".formatted(fromGid, toGid));
    }

    @Override
    public OperationKind kind() {
      return OperationKind.MERGE;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new Merge(fromGid, toGid, given);
    }
  }

  /**
   * Archive: copy the newest point to another archive. Like a restore, it only reads and needs no
   * reservation.
   *
   * @param archive server name of the other archive
   * @param bytesPerSecondMax 0 for no limit
   * @param newestOnly whether to fall back to sending only the newest point if diffs cannot update
   *     the other archive; null for false
   * @param seed path of a file on the other archive's host that already contains most of the
   *     volume's data
   * @param merge whether to send neighbouring diffs as one, unless a point between them must be
   *     kept; null for false
   */
  record Replicate(
      String archive,
      long bytesPerSecondMax,
      Boolean newestOnly,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> seed,
      Boolean merge)
      implements ArchiveWork {

    public Replicate {
      newestOnly = Objects.requireNonNullElse(newestOnly, false);
      merge = Objects.requireNonNullElse(merge, false);
      Names.requireValid("server", archive);
      if (bytesPerSecondMax < 0)
        throw new IllegalArgumentException("rate limit is negative: " + bytesPerSecondMax);
    }

    @Override
    public OperationKind kind() {
      return OperationKind.REPLICATE;
    }
  }

  /**
   * Archive: use this retention policy from now on. This needs an operator's grant, because the
   * policy removes points without further approval.
   *
   * @param policy empty to keep everything
   * @param keepAlert true to leave a ransomware alert in force; null to acknowledge it
   */
  record SetRetention(
      Optional<RetentionPolicy> policy,
      Optional<SignedContent> grant,
      @JsonInclude(JsonInclude.Include.NON_NULL) Boolean keepAlert)
      implements ArchiveWork {
    public SetRetention(Optional<RetentionPolicy> policy, Optional<SignedContent> grant) {
      this(policy, grant, null);
    }

    public boolean acknowledgesAlert() {
      return !Boolean.TRUE.equals(keepAlert);
    }

    /**
     * The target in the {@link Grant}. It names the policy, so the grant covers no other policy.
     */
    public String grantTarget() {
      return policy.map(RetentionPolicy::toString).orElse("all")
          + (acknowledgesAlert() ? "" : ", keep alert");
    }

    /** True, because the policy will remove points. */
    @Override
    public boolean isDestructive() {
      return true;
    }

    @Override
    public OperationKind kind() {
      return OperationKind.SET_RETENTION;
    }

    @Override
    public Work withGrant(Optional<SignedContent> given) {
      return new SetRetention(policy, given, keepAlert);
    }
  }

  /**
   * Archive: remove the points that the volume's policy does not keep. The archive selects the
   * points.
   *
   * @param shared a signed {@link SharedRetention}, used if the volume has no policy of its own
   */
  record Retain(Optional<SignedContent> shared) implements ArchiveWork {
    public Retain() {
      this(Optional.empty());
    }

    @Override
    public OperationKind kind() {
      return OperationKind.RETAIN;
    }
  }
}
