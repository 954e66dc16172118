package io.backstay.archive.ingest;

import io.backstay.archive.diffs.BundleDraft;
import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.points.DiffIngestStore;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.StaleVolumeDetector;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffChecksums;
import io.backstay.diff.DiffOutput;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VmDisk;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.NoSpaceException;
import io.backstay.pool.NoRedundancyException;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import io.backstay.wire.Payload;
import io.backstay.wire.Peer;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the diffs of a volume from any proxy, in any order, or from the storage server of a VM,
 * in order. {@link Message.OpenWdiffs} describes the messages. Diffs that are already stored are
 * not received again.
 */
public final class DiffIngest {
  private static final Logger LOG = LoggerFactory.getLogger(DiffIngest.class);

  /** Maximum number of sessions for which no image has arrived yet. */
  private static final int PENDING_MAX = 100;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffIngestStore diffs;
  private final PointResolver points;
  private final StaleVolumeDetector staleVolumes;
  private final Semaphore batches = new Semaphore(BundlePlan.TRANSFERS_MAX);

  public DiffIngest(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffIngestStore diffs,
      PointResolver points,
      StaleVolumeDetector staleVolumes) {
    this.staleVolumes = staleVolumes;
    this.context = context;
    this.store = store;
    this.diffs = diffs;
    this.points = points;
  }

  /** Handles the whole conversation, until the sender closes it. */
  public void serve(Channel channel, Message.OpenWdiffs open)
      throws BackstayException, IOException, InterruptedException {
    for (Message.OpenWdiffs next = open; ; ) next = serveVolume(channel, next);
  }

  /** Returns the message with which the sender turns to another volume. */
  private Message.OpenWdiffs serveVolume(Channel channel, Message.OpenWdiffs open)
      throws BackstayException, IOException, InterruptedException {
    VolumeRecord theirs = context.recordVerifier().verify(open.record());
    authorise(channel.peer(), theirs);
    context.requireRecoverableKey();
    String volume = theirs.volume();
    staleVolumes.quarantine(open.record(), theirs);
    Optional<SignedContent> newer = exchangeRecords(theirs, open.record());
    long known = recordVersion(store.get(volume));
    channel.send(Frame.of(new Message.WdiffsReady(newer)));
    while (true) {
      Frame frame = channel.receive();
      if (frame.message() instanceof Message.OpenWdiffs next) {
        frame.payload().close();
        return next;
      }
      // Check again: the proxy may have been removed from the volume since its record was issued.
      Optional<VolumeRecord> newest = store.get(volume).record();
      if (newest.isPresent()) authorise(channel.peer(), newest.get());
      switch (frame.message()) {
        case Message.WdiffOffer offer -> handleOffer(channel, volume, known, offer);
        case Message.WdiffBatchOffer offer when channel.peer().role() != Role.STORAGE ->
            handleBatch(channel, volume, known, offer.sidecars());
        case Message.WdiffIdle idle ->
            diffs.recordNoWritesSinceCut(volume, idle.session(), idle.gid(), clampToNow(idle.at()));
        case Message other -> {
          frame.payload().close();
          throw new IOException("unexpected message in a wdiff transfer: " + other.description());
        }
      }
    }
  }

  /** Replaces a future time with now; otherwise the volume would look up to date forever. */
  private Instant clampToNow(Instant reported) {
    Instant now = context.env().now();
    return reported.isAfter(now) ? now : reported;
  }

  /** A server may send diffs only if the volume's record lists both the sender and this archive. */
  private void authorise(Peer peer, VolumeRecord record) throws BackstayException {
    PeerRoleAuthoriser.require(
        peer, "send diffs of " + record.volume(), Role.PROXY, Role.ARCHIVE, Role.STORAGE);
    if (store.get(record.volume()).record().isEmpty())
      throw ErrorCode.UNKNOWN_VOLUME.exception(
          "volume %s is not stored on this archive".formatted(record.volume()));
    String self = context.config().name();
    boolean known =
        switch (peer.role()) {
          case ARCHIVE -> record.allArchives().containsAll(List.of(peer.name(), self));
          case STORAGE ->
              VmDisk.parsePseudoPath(record.device()).isPresent()
                  && record.storages().contains(peer.name())
                  && record.allArchives().contains(self);
          default ->
              record.shipping().isPresent()
                  && record.shipping().get().allProxies().contains(peer.name())
                  && record.archives().contains(self);
        };
    if (known) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("the sender is not allowed to send diffs for this volume")
        .attempted(
            "send diffs of %s from %s to %s"
                .formatted(record.volume(), peer.name(), context.config().name()))
        .found(
            "the volume record lists storage server %s, proxies %s and archives %s"
                .formatted(
                    record.storage(),
                    record.shipping().map(ShippingSettings::allProxies).orElse(List.of()),
                    record.allArchives()));
  }

  /** Exchanges records; both sides keep the newer one. */
  private Optional<SignedContent> exchangeRecords(VolumeRecord theirs, SignedContent signed)
      throws IOException {
    ArchiveVolumeMetadata after =
        store.update(theirs.volume(), before -> before.withNewerRecord(signed, theirs));
    return recordVersion(after) > theirs.version() ? after.signed() : Optional.empty();
  }

  private static long recordVersion(ArchiveVolumeMetadata volume) {
    return volume.record().map(VolumeRecord::version).orElse(0L);
  }

  /**
   * @param known version of the newest record that the proxy has received in this conversation
   */
  private void handleOffer(Channel channel, String volume, long known, Message.WdiffOffer offer)
      throws BackstayException, IOException, InterruptedException {
    DiffSidecar sidecar = decode(volume, offer.sidecar());
    OfferResponse offerResponse = evaluateOffer(volume, known, sidecar);
    if ((offerResponse.verdict == Verdict.ACCEPT || offerResponse.verdict == Verdict.HAVE_IT)
        && channel.peer().role() == Role.STORAGE) offerResponse = evaluateCaptured(volume, sidecar);
    if (offerResponse.verdict == Verdict.ACCEPT)
      offerResponse = checkSpace(volume, sidecar.fileBytes());
    if (offerResponse.verdict == Verdict.ACCEPT) {
      expectSession(volume, sidecar.session());
      sendVerdict(channel, sidecar, offerResponse);
      offerResponse = receive(channel, volume, sidecar);
    }
    sendVerdict(channel, sidecar, offerResponse);
  }

  private void handleBatch(Channel channel, String volume, long known, List<Bytes> offer)
      throws IOException, InterruptedException {
    if (offer.isEmpty() || offer.size() > BundlePlan.DIFFS_MAX)
      throw new IOException(
          "received a batch of %d diffs; expected 1 to %d"
              .formatted(offer.size(), BundlePlan.DIFFS_MAX));
    DiffSidecar last = decode(volume, offer.getLast());
    OfferResponse response = OfferResponse.ONE_BY_ONE;
    if (batches.tryAcquire()) {
      try {
        Optional<BundlePlan> plan = evaluateBatch(volume, known, offer);
        if (plan.isPresent()) {
          expectSession(volume, last.session());
          sendVerdict(channel, last, new OfferResponse(Verdict.ACCEPT, ""));
          response = receiveBatch(channel, volume, plan.get());
        }
      } finally {
        batches.release();
      }
    }
    sendVerdict(channel, last, response);
  }

  /** Empty unless each diff would be accepted on its own. */
  private Optional<BundlePlan> evaluateBatch(String volume, long known, List<Bytes> offer)
      throws IOException {
    List<DiffSidecar> sidecars = new ArrayList<>();
    for (Bytes encoded : offer) {
      sidecars.add(decode(volume, encoded));
      if (evaluateOffer(volume, known, sidecars.getLast()).verdict != Verdict.ACCEPT)
        return Optional.empty();
    }
    Optional<BundlePlan> plan = diffs.planBundle(volume, sidecars);
    return plan.isPresent() && checkSpace(volume, plan.get().wdiffBytes()).verdict == Verdict.ACCEPT
        ? plan
        : Optional.empty();
  }

  private DiffSidecar decode(String volume, Bytes encoded) throws IOException {
    DiffSidecar sidecar = DiffSidecar.decode("an offered sidecar", encoded.toArray());
    if (!sidecar.volume().equals(volume))
      throw new IOException(
          "received a diff for %s in a transfer for %s".formatted(sidecar.volume(), volume));
    requirePlausible(store.get(volume), sidecar);
    return sidecar;
  }

  /** Rejects implausible diffs, because one bad diff could block all later ones. */
  private static void requirePlausible(ArchiveVolumeMetadata known, DiffSidecar sidecar)
      throws IOException {
    int session = sidecar.session().number();
    long gid = Math.max(sidecar.endCut().gid(), sidecar.session().firstGid().orElse(0L));
    boolean isNew = known.isLogged() && known.sessions().find(session).isEmpty();
    if (known.isPlausibleSessionAndGid(session, gid)
        && !(isNew && known.sessions().pending().size() >= PENDING_MAX)) return;
    throw new IOException(
        "a diff from session %d that ends at gid %d is too far ahead of gid %d"
            .formatted(session, gid, known.nextGid()));
  }

  private record OfferResponse(Verdict verdict, String detail) {
    static final OfferResponse ONE_BY_ONE =
        new OfferResponse(Verdict.STOPPED, "offer these diffs one by one");
  }

  private static void sendVerdict(Channel channel, DiffSidecar sidecar, OfferResponse offerResponse)
      throws IOException, InterruptedException {
    channel.send(
        Frame.of(
            new Message.WdiffVerdict(
                sidecar.session().number(),
                sidecar.endCut().gid(),
                offerResponse.verdict,
                offerResponse.detail)));
  }

  private OfferResponse evaluateOffer(String volume, long knownVersion, DiffSidecar sidecar)
      throws IOException {
    ArchiveVolumeMetadata known = store.get(volume);
    if (known.record().isEmpty())
      return new OfferResponse(Verdict.UNKNOWN_VOLUME, "it was deleted");
    if (recordVersion(known) > knownVersion)
      return new OfferResponse(Verdict.NEWER_RECORD, "version " + recordVersion(known));
    if (sidecar.recordVersion() < known.record().get().createdVersion().orElse(0L))
      return new OfferResponse(
          Verdict.CLOSED_SESSION, "it belongs to an earlier volume with this name");
    // A diff that the archive already has counts as stored, even if its session has ended.
    Verdict verdict = diffs.evaluateOffer(volume, sidecar);
    if (verdict != Verdict.ACCEPT)
      return new OfferResponse(verdict, diffs.describeVerdict(volume, sidecar));
    LogSession session = sidecar.session();
    if (known.sessions().isSessionSuperseded(session)
        || diffs.isSessionNumberTakenByOther(volume, session))
      return new OfferResponse(
          Verdict.CLOSED_SESSION, "%s is closed, or belongs to another log".formatted(session));
    if (sidecar.volumeBytes() > known.record().get().sizeBytes())
      return new OfferResponse(
          Verdict.TOO_SMALL,
          "the volume size is %d bytes on this archive, but %d bytes in the diff"
              .formatted(known.record().get().sizeBytes(), sidecar.volumeBytes()));
    return new OfferResponse(Verdict.ACCEPT, "");
  }

  /**
   * A storage server may only append one continuous point to the newest point. So it cannot rewrite
   * history, and each diff that is acknowledged is restorable.
   */
  private OfferResponse evaluateCaptured(String volume, DiffSidecar sidecar) throws IOException {
    Cut begin = sidecar.begin();
    Cut end = sidecar.endCut();
    long blocks = PlainVolumeCutFactory.blocksBetween(begin, end).orElse(-1);
    boolean isOneStep =
        sidecar.compared()
            && sidecar.proof() == Point.ConsistencyProof.CONTINUOUS
            && blocks >= 0
            && end.equals(PlainVolumeCutFactory.next(begin, end.time(), blocks, end.firstWrite()))
            && sidecar.from().equals(Snap.clean(begin.gid()))
            && sidecar.to().equals(Snap.clean(end.gid()))
            && end.volumeBytes().equals(Optional.of(sidecar.volumeBytes()));
    if (!isOneStep)
      return new OfferResponse(
          Verdict.GID_CONFLICT, "%s is not a continuous point".formatted(sidecar.toDiff(true)));
    RestorablePoints restorables = points.restorablePoints(volume);
    if (restorables.recipe(end.gid()).filter(recipe -> recipe.endCut().equals(end)).isPresent())
      return new OfferResponse(Verdict.HAVE_IT, "");
    boolean continues =
        restorables
            .newest()
            .flatMap(point -> restorables.recipe(point.gid()))
            .filter(recipe ->
                recipe.endCut().equals(begin) && recipe.session().equals(sidecar.session()))
            .isPresent();
    return continues
        ? new OfferResponse(Verdict.ACCEPT, "")
        : new OfferResponse(
            Verdict.GID_CONFLICT, "gid %d is not its newest point".formatted(begin.gid()));
  }

  private OfferResponse checkSpace(String volume, long bytes) throws IOException {
    try {
      store.ensureVolumeDirectory(volume).requireSpace(bytes);
    } catch (NoSpaceException | NoRedundancyException e) {
      return new OfferResponse(Verdict.NO_SPACE, e.getMessage());
    }
    return new OfferResponse(Verdict.ACCEPT, "");
  }

  /** Records the session durably, before its first diff is stored. */
  private void expectSession(String volume, LogSession session) throws IOException {
    boolean isExpected =
        store
            .get(volume)
            .sessions()
            .find(session.number())
            .filter(logSession -> logSession.uuid().equals(session.uuid()))
            .isPresent();
    if (isExpected) return;
    ArchiveVolumeMetadata after =
        store.update(volume, before -> before.withPendingSession(session));
    if (after.sessions().find(session.number()).isPresent())
      LOG.info("volume {}: accepting diffs of {}", volume, session);
  }

  /**
   * Receives the data and verifies it against the offer. A {@code HAVE_IT} reply means that the
   * diff is durable.
   */
  private OfferResponse receive(Channel channel, String volume, DiffSidecar sidecar)
      throws IOException, InterruptedException {

    try (BufferPool.Lease lease = context.bufferPool().acquire();
        DiffIngestStore.IncomingDiff incomingDiff =
            diffs.beginReceive(volume, sidecar, lease.buffer())) {
      Optional<OfferResponse> failure = receiveData(channel, List.of(sidecar), incomingDiff::write);
      if (failure.isPresent()) return failure.get();
      incomingDiff.commit();
      return new OfferResponse(Verdict.HAVE_IT, "");
    } catch (NoSpaceException e) {
      return new OfferResponse(Verdict.NO_SPACE, e.getMessage());
    }
  }

  private OfferResponse receiveBatch(Channel channel, String volume, BundlePlan plan)
      throws IOException, InterruptedException {
    DiffStore target = diffs.diffStore(volume);
    try (BufferPool.Lease lease = context.bufferPool().acquire();
        BundleDraft draft = target.createBundleDraft(plan, lease.buffer())) {
      Optional<OfferResponse> failure = receiveData(channel, plan.sidecars(), draft::write);
      if (failure.isPresent()) return failure.get();
      return target.commitBundle(draft, plan)
          ? new OfferResponse(Verdict.HAVE_IT, "")
          : OfferResponse.ONE_BY_ONE;
    } catch (NoSpaceException e) {
      return new OfferResponse(Verdict.NO_SPACE, e.getMessage());
    }
  }

  /**
   * Returns the first failure. The data after it is read and discarded, so that the sender gets the
   * reply.
   */
  private static Optional<OfferResponse> receiveData(
      Channel channel, List<DiffSidecar> sidecars, DiffOutput out)
      throws IOException, InterruptedException {
    Optional<OfferResponse> failure = Optional.empty();
    for (DiffSidecar sidecar : sidecars) {
      DiffChecksums.StreamVerifier offered = new DiffChecksums(sidecar).new StreamVerifier();
      for (long at = 0; at < sidecar.fileBytes(); ) {
        try (Payload payload = piece(channel, sidecar, at)) {
          boolean damaged =
              payload.firstDamagedBlock() >= 0
                  || !Arrays.stream(payload.checksums()).allMatch(offered::verifyNext);
          if (damaged && failure.isEmpty())
            failure = Optional.of(new OfferResponse(Verdict.DAMAGED, "damaged data at byte " + at));
          at += payload.sizeBytes();
          if (failure.isEmpty()) out.write(payload.bytes());
        } catch (NoSpaceException e) {
          failure = Optional.of(new OfferResponse(Verdict.NO_SPACE, e.getMessage()));
        }
      }
    }
    return failure;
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
            .formatted(at, sidecar.fileBytes(), frame.message().description(), bytes));
  }
}
