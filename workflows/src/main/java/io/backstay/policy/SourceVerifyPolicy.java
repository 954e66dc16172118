package io.backstay.policy;

import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Optional;

/**
 * Decides whether a converted disk must be compared with its backups, because other programs may
 * have written to it while Backstay was not serving it.
 */
public final class SourceVerifyPolicy {
  private SourceVerifyPolicy() {}

  /**
   * @param storage the storage server's facts about the volume
   * @param archive the facts of an archive that receives its log
   * @return the end of an exposure that no verification has covered; empty if there is none, or if
   *     the volume needs a backup anyway
   */
  public static Optional<Instant> unverifiedSince(
      Reply.VolumeInfo storage, Reply.VolumeInfo archive) {
    if (archive.newestPoint().isEmpty()) return Optional.empty();
    Instant proven = archive.archive().flatMap(Reply.ArchiveVolumeInfo::proven).orElse(Instant.MIN);
    return storage
        .log()
        .filter(Reply.LogInfo::protectedNow)
        .flatMap(Reply.LogInfo::exposedUntil)
        .filter(proven::isBefore);
  }
}
