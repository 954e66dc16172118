package io.backstay.archive.intake;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.points.EarlierVolumes;
import io.backstay.archive.points.VolumeDiffs;
import io.backstay.diff.DiffChecksums;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Session;
import io.backstay.model.Shipping;
import io.backstay.model.Signed;
import io.backstay.pool.NoRedundancyException;
import io.backstay.seam.BufferPool;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.Authorisation;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the diffs of a volume from any proxy, in any order (rule X2). {@link Message.OpenWdiffs}
 * describes the messages. Diffs that are already stored are not received again.
 */
public final class DiffIntake {
  private static final Logger LOG = LoggerFactory.getLogger(DiffIntake.class);

  /** Maximum number of sessions for which no image has arrived yet. */
  private static final int PENDING_MAX = 100;

  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final VolumeDiffs diffs;
  private final EarlierVolumes earlier;

  public DiffIntake(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      VolumeDiffs diffs,
      EarlierVolumes earlier) {
    this.earlier = earlier;
    this.parts = parts;
    this.store = store;
    this.diffs = diffs;
  }

  /** Handles the whole conversation, until the proxy closes it. */
  public void take(Channel channel, Message.OpenWdiffs open)
      throws RefusedException, IOException, InterruptedException {
    ProtectionRecord theirs = parts.records().check(open.record());
    authorise(channel.peer(), theirs);
    String volume = theirs.volume();
    earlier.setAside(open.record(), theirs);
    Optional<Signed> newer = exchange(theirs, open.record());
    long known = recordVersion(store.get(volume));
    channel.send(Frame.of(new Message.WdiffsReady(newer)));
    while (true) {
      Frame frame = channel.receive();
      // Check again: the proxy may have been removed from the volume since its record was issued.
      Optional<ProtectionRecord> newest = store.get(volume).record();
      if (newest.isPresent()) authorise(channel.peer(), newest.get());
      switch (frame.message()) {
        case Message.WdiffOffer offer -> offered(channel, volume, known, offer);
        case Message.WdiffIdle idle ->
            diffs.quiet(volume, idle.session(), idle.gid(), notInFuture(idle.at()));
        case Message other -> {
          frame.payload().close();
          throw new IOException("unexpected message in a wdiff transfer: " + other.words());
        }
      }
    }
  }

  /** Replaces a future time with now; otherwise the volume would look up to date forever. */
  private Instant notInFuture(Instant said) {
    Instant now = parts.time().now();
    return said.isAfter(now) ? now : said;
  }

  /**
   * A proxy or another archive may send diffs only if the volume's record lists both the sender and
   * this archive (rule K5).
   */
  private void authorise(Peer peer, ProtectionRecord record) throws RefusedException {
    Authorisation.require(peer, "send diffs of " + record.volume(), Role.PROXY, Role.ARCHIVE);
    if (store.get(record.volume()).record().isEmpty())
      throw new RefusedException(
          RefusalCode.UNKNOWN_VOLUME,
          "volume %s is not stored on this archive".formatted(record.volume()));
    boolean known =
        peer.role() == Role.ARCHIVE
            ? record.copies().containsAll(List.of(peer.name(), parts.config().name()))
            : record.shipping().isPresent()
                && record.shipping().get().allProxies().contains(peer.name())
                && record.archives().contains(parts.config().name());
    if (known) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NOT_AUTHORISED,
                "the sender is not allowed to send diffs for this volume")
            .attempted(
                "send diffs of %s from %s to %s"
                    .formatted(record.volume(), peer.name(), parts.config().name()))
            .found(
                "the volume record lists proxies %s and archives %s"
                    .formatted(
                        record.shipping().map(Shipping::allProxies).orElse(List.of()),
                        record.copies())));
  }

  /** Exchanges records; both sides keep the newer one (rule M3). */
  private Optional<Signed> exchange(ProtectionRecord theirs, Signed signed) throws IOException {
    ArchiveVolume after = store.update(theirs.volume(), before -> before.under(signed, theirs));
    return recordVersion(after) > theirs.version() ? after.signed() : Optional.empty();
  }

  private static long recordVersion(ArchiveVolume volume) {
    return volume.record().map(ProtectionRecord::version).orElse(0L);
  }

  /**
   * @param known version of the newest record that the proxy has received in this conversation
   */
  private void offered(Channel channel, String volume, long known, Message.WdiffOffer offer)
      throws RefusedException, IOException, InterruptedException {
    DiffSidecar sidecar = DiffSidecar.decode("an offered sidecar", offer.sidecar().toArray());
    if (!sidecar.volume().equals(volume))
      throw new IOException(
          "received a diff for %s in a transfer for %s".formatted(sidecar.volume(), volume));
    requirePossible(store.get(volume), sidecar);
    Answer answer = judge(volume, known, sidecar);
    if (answer.verdict == Verdict.ACCEPT) {
      expect(volume, sidecar.session());
      say(channel, sidecar, answer);
      answer = receive(channel, volume, sidecar);
    }
    say(channel, sidecar, answer);
  }

  /** Rejects implausible diffs, because one bad diff could block all later ones (rule U9). */
  private static void requirePossible(ArchiveVolume known, DiffSidecar sidecar) throws IOException {
    int session = sidecar.session().number();
    long gid = Math.max(sidecar.end().gid(), sidecar.session().firstGid().orElse(0L));
    boolean isNew = known.isLogged() && known.sessions().find(session).isEmpty();
    if (known.mayReach(session, gid)
        && !(isNew && known.sessions().pending().size() >= PENDING_MAX)) return;
    throw new IOException(
        "a diff from session %d that ends at gid %d is too far ahead of gid %d"
            .formatted(session, gid, known.nextGid()));
  }

  private record Answer(Verdict verdict, String found) {}

  private static void say(Channel channel, DiffSidecar sidecar, Answer answer)
      throws IOException, InterruptedException {
    channel.send(
        Frame.of(
            new Message.WdiffVerdict(
                sidecar.session().number(), sidecar.end().gid(), answer.verdict, answer.found)));
  }

  private Answer judge(String volume, long knownVersion, DiffSidecar sidecar) throws IOException {
    ArchiveVolume known = store.get(volume);
    if (known.record().isEmpty()) return new Answer(Verdict.UNKNOWN_VOLUME, "it was cleared");
    if (recordVersion(known) > knownVersion)
      return new Answer(Verdict.NEWER_RECORD, "version " + recordVersion(known));
    if (sidecar.recordVersion() < known.record().get().born().orElse(0L))
      return new Answer(Verdict.CLOSED_SESSION, "it belongs to an earlier volume with this name");
    // A diff that the archive already has counts as stored, even if its session has ended.
    Verdict verdict = diffs.judge(volume, sidecar);
    if (verdict != Verdict.ACCEPT) return new Answer(verdict, diffs.words(volume, sidecar));
    Session session = sidecar.session();
    if (known.sessions().isClosed(session) || diffs.hasOther(volume, session))
      return new Answer(
          Verdict.CLOSED_SESSION, "%s is closed, or belongs to another log".formatted(session));
    if (sidecar.volumeBytes() > known.record().get().sizeBytes())
      return new Answer(
          Verdict.TOO_SMALL,
          "the volume size is %d bytes on this archive, but %d bytes in the diff"
              .formatted(known.record().get().sizeBytes(), sidecar.volumeBytes()));
    try {
      store.directory(volume).requireRoom(sidecar.fileBytes());
    } catch (NoSpaceException | NoRedundancyException e) {
      return new Answer(Verdict.NO_SPACE, e.getMessage());
    }
    return new Answer(Verdict.ACCEPT, "");
  }

  /** Records the session durably, before its first diff is stored (rule M2). */
  private void expect(String volume, Session session) throws IOException {
    boolean isExpected =
        store
            .get(volume)
            .sessions()
            .find(session.number())
            .filter(one -> one.uuid().equals(session.uuid()))
            .isPresent();
    if (isExpected) return;
    ArchiveVolume after = store.update(volume, before -> before.expecting(session));
    if (after.sessions().find(session.number()).isPresent())
      LOG.info("volume {}: accepting diffs of {}", volume, session);
  }

  /**
   * Receives the data and verifies it against the offer. A {@code HAVE_IT} reply means that the
   * diff is durable.
   */
  private Answer receive(Channel channel, String volume, DiffSidecar sidecar)
      throws IOException, InterruptedException {
    Optional<String> fault = Optional.empty();
    Optional<NoSpaceException> full = Optional.empty();
    DiffChecksums.InOrder offered = new DiffChecksums(sidecar).new InOrder();
    try (BufferPool.Lease lease = parts.pool().take();
        VolumeDiffs.Receiving receiving = diffs.receive(volume, sidecar, lease.buffer())) {
      for (long at = 0; at < sidecar.fileBytes(); ) {
        try (Payload payload = piece(channel, sidecar, at)) {
          boolean damaged =
              payload.firstDamagedBlock() >= 0
                  || !Arrays.stream(payload.checksums()).allMatch(offered::accepts);
          if (damaged && fault.isEmpty()) fault = Optional.of("damaged data at byte " + at);
          // After an error, read and discard the remaining data, so that the proxy gets the reply.
          if (fault.isEmpty() && full.isEmpty()) {
            try {
              receiving.write(at, payload.bytes());
            } catch (NoSpaceException e) {
              full = Optional.of(e);
            }
          }
          at += payload.sizeBytes();
        }
      }
      if (fault.isPresent()) return new Answer(Verdict.DAMAGED, fault.get());
      if (full.isPresent()) return new Answer(Verdict.NO_SPACE, full.get().getMessage());
      receiving.commit();
      return new Answer(Verdict.HAVE_IT, "");
    } catch (NoSpaceException e) {
      return new Answer(Verdict.NO_SPACE, e.getMessage());
    }
  }

  private static Payload piece(Channel channel, DiffSidecar sidecar, long at)
      throws IOException, InterruptedException {
    Frame frame = channel.receive();
    boolean right =
        frame.message() instanceof Message.WdiffPiece(long offset)
            && offset == at
            && frame.payload().sizeBytes() > 0
            && frame.payload().sizeBytes() <= sidecar.fileBytes() - at
            && (frame.payload().sizeBytes() % Payload.CHECKSUM_BLOCK == 0
                || at + frame.payload().sizeBytes() == sidecar.fileBytes());
    if (right) return frame.payload();
    int bytes = frame.payload().sizeBytes();
    frame.payload().close();
    throw new IOException(
        "expected wdiff data starting at byte %d of %d; got %s with %d bytes"
            .formatted(at, sidecar.fileBytes(), frame.message().words(), bytes));
  }
}
