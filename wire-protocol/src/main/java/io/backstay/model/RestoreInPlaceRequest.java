package io.backstay.model;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Storage server: replace the volume's content with a point from an archive.
 *
 * @param gid the point to restore; empty for the newest point, including all writes in the volume's
 *     log
 * @param archive server name
 * @param archiveAddress host:port
 * @param discard whether to discard the current data instead of keeping a copy
 * @param record the volume's signed record, in case the storage server has lost its copy
 */
public record RestoreInPlaceRequest(
    Optional<Long> gid,
    String archive,
    String archiveAddress,
    Optional<SignedContent> grant,
    boolean discard,
    Optional<SignedContent> record)
    implements Work.InPlaceWork {
  /** The command name in the {@link Grant}. The grant's target is "". */
  public static final String COMMAND = "restore-source";

  public RestoreInPlaceRequest {
    Names.requireValid("server", archive);
    Objects.requireNonNull(archiveAddress, "archiveAddress");
  }

  /**
   * Refuses if there is a standby, because the clients' RAID would not notice that one of its
   * mirrors has changed.
   *
   * @param isLost tests whether a storage server reports the volume as unknown
   * @throws BackstayException {@code wrong-state}
   */
  public static void requireNoStandby(VolumeRecord record, Predicate<String> isLost)
      throws BackstayException {
    Optional<String> found =
        record.standbys().stream().map(StandbyServer::storage).filter(isLost.negate()).findFirst();
    if (found.isEmpty()) return;
    String standby = found.get();
    throw ErrorCode.WRONG_STATE
        .exception("the volume has a standby")
        .attempted("restore %s in place".formatted(record.volume()))
        .found("storages: " + String.join(", ", record.storages()))
        .next(
            "if %2$s has the correct data, run: backstay volume standby promote %1$s %2$s; otherwise, first run: backstay volume standby remove %1$s --server %2$s"
                .formatted(record.volume(), standby));
  }

  @Override
  public OperationKind kind() {
    return OperationKind.RESTORE_SOURCE;
  }

  @Override
  public Work withGrant(Optional<SignedContent> given) {
    return new RestoreInPlaceRequest(gid, archive, archiveAddress, given, discard, record);
  }
}
