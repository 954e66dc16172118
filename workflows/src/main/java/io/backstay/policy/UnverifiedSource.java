package io.backstay.policy;

import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.Optional;

/**
 * Decides whether a converted disk must be compared with its backups, because other programs may
 * have written to it while Backstay was not serving it (rule AT8).
 */
public final class UnverifiedSource {
  private UnverifiedSource() {}

  /**
   * @param storage the storage server's facts about the volume
   * @param archive the facts of an archive that receives its log
   * @return the end of an exposure that no verification has covered; empty if there is none, or if
   *     the volume needs a backup anyway
   */
  public static Optional<Instant> unverifiedSince(
      Reply.VolumeFacts storage, Reply.VolumeFacts archive) {
    if (archive.newest().isEmpty()) return Optional.empty();
    Instant proven = archive.archive().flatMap(Reply.ArchiveFacts::proven).orElse(Instant.MIN);
    return storage
        .log()
        .filter(Reply.LogFacts::protectedNow)
        .flatMap(Reply.LogFacts::exposedUntil)
        .filter(proven::isBefore);
  }
}
