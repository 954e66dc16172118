package io.backstay.archive.intake;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.VolumeDiffs;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Session;
import io.backstay.server.Authorisation;
import io.backstay.server.EpochCheck;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.util.Optional;

/**
 * Negotiates a volume's next log session with a storage server (rule M2). The session's number and
 * first gid are higher than any known to either side. The archive stores the session before the
 * storage server starts it.
 */
public final class SessionAgreement {
  /**
   * Number of gids to skip if a storage server is unaware of some of this archive's points. Such a
   * server has lost its metadata or was rolled back, and more of its old log may still arrive. Gids
   * are also skipped for a server that will become the target, because the current target is still
   * issuing gids (rule R8).
   */
  private static final long FORGOTTEN_GIDS = 1L << 32;

  private final VolumeStore<ArchiveVolume> store;
  private final VolumeDiffs diffs;
  private final EpochCheck epochs;

  public SessionAgreement(VolumeStore<ArchiveVolume> store, VolumeDiffs diffs, EpochCheck epochs) {
    this.store = store;
    this.diffs = diffs;
    this.epochs = epochs;
  }

  public Reply agree(Peer peer, Command.AgreeSession wanted)
      throws RefusedException, IOException, InterruptedException {
    Authorisation.require(peer, "start a log session for " + wanted.volume(), Role.STORAGE);
    epochs.require(
        wanted.volume(),
        wanted.operation(),
        wanted.epoch(),
        store.get(wanted.volume()).ledger().epoch());
    long newGid = diffs.nextGid(wanted.volume());
    ArchiveVolume after =
        store.change(
            wanted.volume(),
            before -> {
              require(peer, wanted, before);
              long known = Math.max(newGid, before.nextGid());
              boolean isTarget = before.record().orElseThrow().storage().equals(peer.name());
              boolean isForgotten =
                  !isTarget || wanted.firstGidMin() < known && !before.images().isEmpty();
              Session agreed = agreed(wanted, before, isForgotten ? known + FORGOTTEN_GIDS : known);
              ArchiveVolume fenced = before.with(before.ledger().raised(wanted.epoch()));
              return fenced.expecting(agreed);
            });
    Session agreed = find(wanted, after).orElseThrow();
    return new Reply.SessionAgreed(agreed.number(), agreed.firstGid().orElseThrow());
  }

  private static void require(Peer peer, Command.AgreeSession wanted, ArchiveVolume volume)
      throws RefusedException {
    ProtectionRecord record =
        volume
            .record()
            .orElseThrow(() ->
                new RefusedException(
                    RefusalCode.UNKNOWN_VOLUME, "no volume " + wanted.volume() + " here"));
    if (!record.sendsLog(peer.name()))
      throw new RefusedException(
          Refusal.of(RefusalCode.NOT_AUTHORISED, "the requester is not the volume's storage server")
              .attempted(
                  "start a log session for %s from %s".formatted(wanted.volume(), peer.name()))
              .found("the volume record lists " + record.storage()));
    if (!volume.mayReach(wanted.numberMin(), wanted.firstGidMin()))
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.BAD_INPUT,
                  "the session is too far ahead of the sessions known to this archive")
              .attempted(
                  "start a log session for %s from %s".formatted(wanted.volume(), peer.name()))
              .found("session %d, gid %d".formatted(wanted.numberMin(), wanted.firstGidMin())));
    if (wanted.epoch() < volume.ledger().epoch())
      throw new RefusedException(
          Refusal.of(RefusalCode.FENCED, "a newer run has taken over the volume")
              .attempted(
                  "start a log session for %s with epoch %d"
                      .formatted(wanted.volume(), wanted.epoch()))
              .found("epoch " + volume.ledger().epoch()));
  }

  /** Reuses the session agreed earlier, unless the storage server needs a higher number or gid. */
  private static Session agreed(Command.AgreeSession wanted, ArchiveVolume volume, long newGid) {
    Optional<Session> known =
        find(wanted, volume)
            .filter(one -> one.number() >= wanted.numberMin())
            .filter(one -> one.firstGid().orElse(-1L) >= wanted.firstGidMin());
    if (known.isPresent()) return known.get();
    Optional<Session> mine = find(wanted, volume);
    int number =
        Math.max(
            wanted.numberMin(), mine.map(Session::number).orElse(volume.sessions().nextNumber()));
    long gid = Math.max(wanted.firstGidMin(), mine.flatMap(Session::firstGid).orElse(newGid));
    return new Session(number, wanted.uuid(), Optional.of(gid), 0);
  }

  private static Optional<Session> find(Command.AgreeSession wanted, ArchiveVolume volume) {
    return volume.sessions().pending().stream()
        .filter(session -> session.uuid().equals(wanted.uuid()))
        .findFirst();
  }
}
