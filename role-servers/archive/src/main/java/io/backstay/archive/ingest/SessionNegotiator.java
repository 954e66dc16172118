package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DiffIngestStore;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.EpochValidator;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;

/**
 * Negotiates a volume's next log session with a storage server. The session's number and first gid
 * are higher than any known to either side. The archive stores the session before the storage
 * server starts it.
 */
public final class SessionNegotiator {
  /**
   * Number of gids to skip if a storage server is unaware of some of this archive's points. Such a
   * server has lost its metadata or was rolled back, and more of its old log may still arrive. Gids
   * are also skipped for a server that will become the target, because the current target is still
   * issuing gids.
   */
  private static final long FORGOTTEN_GIDS = 1L << 32;

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffIngestStore diffs;
  private final EpochValidator epochs;

  public SessionNegotiator(
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffIngestStore diffs,
      EpochValidator epochs) {
    this.store = store;
    this.diffs = diffs;
    this.epochs = epochs;
  }

  public Reply negotiate(Peer peer, Command.NegotiateLogSession wanted)
      throws BackstayException, IOException, InterruptedException {
    PeerRoleAuthoriser.require(peer, "start a log session for " + wanted.volume(), Role.STORAGE);
    epochs.requireIssued(
        wanted.volume(),
        wanted.operation(),
        wanted.epoch(),
        store.get(wanted.volume()).ledger().epoch());
    long newGid = diffs.nextGid(wanted.volume());
    ArchiveVolumeMetadata after =
        store.updateOrRefuse(
            wanted.volume(),
            before -> {
              require(peer, wanted, before);
              long known = Math.max(newGid, before.nextGid());
              boolean isTarget = before.record().orElseThrow().storage().equals(peer.name());
              boolean isForgotten =
                  !isTarget || wanted.firstGidMin() < known && !before.images().isEmpty();
              LogSession agreed =
                  agreed(wanted, before, isForgotten ? known + FORGOTTEN_GIDS : known);
              ArchiveVolumeMetadata fenced =
                  before.withLedger(before.ledger().withEpochAtLeast(wanted.epoch()));
              return fenced.withPendingSession(agreed);
            });
    LogSession agreed = find(wanted, after).orElseThrow();
    return new Reply.LogSessionNegotiated(agreed.number(), agreed.firstGid().orElseThrow());
  }

  private static void require(
      Peer peer, Command.NegotiateLogSession wanted, ArchiveVolumeMetadata volume)
      throws BackstayException {
    VolumeRecord record =
        volume
            .record()
            .orElseThrow(
                () -> ErrorCode.UNKNOWN_VOLUME.exception("no volume " + wanted.volume() + " here"));
    if (!record.isLogSentBy(peer.name()))
      throw ErrorCode.NOT_AUTHORISED
          .exception("the requester is not the volume's storage server")
          .attempted("start a log session for %s from %s".formatted(wanted.volume(), peer.name()))
          .found("the volume record lists " + record.storage());
    if (!volume.isPlausibleSessionAndGid(wanted.numberMin(), wanted.firstGidMin()))
      throw ErrorCode.BAD_INPUT
          .exception("the session is too far ahead of the sessions known to this archive")
          .attempted("start a log session for %s from %s".formatted(wanted.volume(), peer.name()))
          .found("session %d, gid %d".formatted(wanted.numberMin(), wanted.firstGidMin()));
    if (wanted.epoch() < volume.ledger().epoch())
      throw ErrorCode.FENCED
          .exception("a newer run has taken over the volume")
          .attempted(
              "start a log session for %s with epoch %d".formatted(wanted.volume(), wanted.epoch()))
          .found("epoch " + volume.ledger().epoch());
  }

  /** Reuses the session agreed earlier, unless the storage server needs a higher number or gid. */
  private static LogSession agreed(
      Command.NegotiateLogSession wanted, ArchiveVolumeMetadata volume, long newGid) {
    Optional<LogSession> known =
        find(wanted, volume)
            .filter(session -> session.number() >= wanted.numberMin())
            .filter(session -> session.firstGid().orElse(-1L) >= wanted.firstGidMin());
    if (known.isPresent()) return known.get();
    Optional<LogSession> mine = find(wanted, volume);
    int number =
        Math.max(
            wanted.numberMin(),
            mine.map(LogSession::number).orElse(volume.sessions().nextNumber()));
    long gid = Math.max(wanted.firstGidMin(), mine.flatMap(LogSession::firstGid).orElse(newGid));
    return new LogSession(number, wanted.uuid(), Optional.of(gid), 0);
  }

  private static Optional<LogSession> find(
      Command.NegotiateLogSession wanted, ArchiveVolumeMetadata volume) {
    return volume.sessions().pending().stream()
        .filter(session -> session.uuid().equals(wanted.uuid()))
        .findFirst();
  }
}
