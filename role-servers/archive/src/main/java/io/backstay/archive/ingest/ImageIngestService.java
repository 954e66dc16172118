package io.backstay.archive.ingest;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.EpochValidator;
import io.backstay.server.PeerRoleAuthoriser;
import io.backstay.server.ServerContext;
import io.backstay.wire.Channel;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Peer;
import java.io.IOException;
import java.util.Optional;

/**
 * Receives images, at most one per volume at a time.
 *
 * <p>A second transfer for the same volume closes the connection of the first one, waits until the
 * data received so far is durable, and resumes from there. A transfer from an older run is refused.
 * A replication waits until no other transfer is running.
 */
public final class ImageIngestService {
  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ArchiveContext archive;
  private final HashBackupIngest hashBackups;
  private final IngestTracker active = new IngestTracker();

  public ImageIngestService(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.archive = new ArchiveContext(context, store, diffStores, points);
    this.hashBackups = new HashBackupIngest(archive);
  }

  public boolean hasActiveTransfer(String volume) {
    return active.isActive(volume);
  }

  /** Stops the volume's running transfer, if any, and waits for it to exit. */
  public void stopTransferAndWait(String volume) throws InterruptedException {
    active.preempt(volume);
  }

  /** Handles the whole conversation, from {@code OpenImage} to {@code Committed}. */
  public void serve(Channel channel, Message.OpenImage open)
      throws BackstayException, IOException, InterruptedException {
    authorise(channel.peer(), open);
    context.requireRecoverableKey();
    fence(open);
    active.begin(channel, open, () -> requireCurrent(open));
    Message end;
    try {
      end = receive(channel, open);
    } catch (NoSpaceException e) {
      throw ErrorCode.NO_SPACE
          .exception("the archive has no space left")
          .attempted(
              "receive the image of %s on %s".formatted(open.volume(), context.config().name()))
          .found(e.getMessage())
          .next(
              "delete points ('backstay point delete') or enlarge the archive's disk; the"
                  + " backup then continues automatically");
    } finally {
      active.end(open.volume());
    }
    // This operation must be finished before the last message is sent, because the peer may then
    // start its next operation immediately.
    channel.send(Frame.of(end));
  }

  /**
   * Stores a point from a bucket. A backup of the volume interrupts this, as it does a replication.
   */
  public void ingestFromBucket(
      RunningOperation operation,
      BucketFetchIngest.FetchRequest fetchRequest,
      BucketFetchIngest.DownloadAction downloadAction)
      throws BackstayException, IOException, InterruptedException {
    context.requireRecoverableKey();
    String volume = operation.volume();
    BucketFetchIngest ingest = new BucketFetchIngest(archive, operation, fetchRequest);
    active.beginFetch(volume, operation.operationId(), ingest::preempt);
    try {
      requireMayAddImage(volume);
      ingest.run(downloadAction);
    } finally {
      active.end(volume);
    }
    archive.diffStores().writeNotesAndPruneFiles(volume);
  }

  /** An apply or a retention run that is under way might delete the new image unseen. */
  private void requireMayAddImage(String volume) throws BackstayException, IOException {
    store.updateOrRefuse(
        volume,
        now -> {
          if (now.ledger().runningKinds().stream()
              .allMatch(
                  kind -> ConcurrencyRules.canRunConcurrently(OperationKind.FULL_BACKUP, kind)))
            return now;
          throw ErrorCode.BUSY.exception("another operation is changing the volume's points");
        });
  }

  private void authorise(Peer peer, Message.OpenImage open) throws BackstayException {
    PeerRoleAuthoriser.require(
        peer, "send an image of " + open.volume(), Role.STORAGE, Role.ARCHIVE);
    ArchiveVolumeMetadata volume = store.get(open.volume());
    VolumeRecord record =
        volume
            .record()
            .orElseThrow(
                () -> ErrorCode.UNKNOWN_VOLUME.exception("no volume " + open.volume() + " here"));
    boolean isSource =
        peer.role() == Role.ARCHIVE
            ? open.isReplica() && record.allArchives().contains(peer.name())
            : record.isLogSentBy(peer.name());
    if (!isSource || !volume.isWithinResizeRange(open.sizeBytes())) {
      throw ErrorCode.NOT_AUTHORISED
          .exception("the sender is not allowed to send this image")
          .attempted(
              "send an image of %s (%d bytes) from %s"
                  .formatted(open.volume(), open.sizeBytes(), peer.name()))
          .found(
              "the volume record specifies storage server %s and a size of %d bytes; the newest point has %d bytes"
                  .formatted(record.storage(), record.sizeBytes(), volume.newestPointSizeBytes()));
    }
  }

  /** Persists a higher epoch before doing any work in that epoch. */
  private void fence(Message.OpenImage open)
      throws BackstayException, IOException, InterruptedException {
    if (open.isReplica()) return; // a replication holds no reservation
    requireCurrent(open);
    new EpochValidator(context.servers())
        .requireIssued(
            open.volume(),
            open.operation(),
            open.epoch(),
            store.get(open.volume()).ledger().epoch());
    store.update(
        open.volume(), before -> before.withLedger(before.ledger().withEpochAtLeast(open.epoch())));
  }

  /** A run with a lower epoch changes nothing and cannot stop a newer run's transfer. */
  private void requireCurrent(Message.OpenImage open) throws BackstayException {
    if (open.isReplica()) return;
    long seen = store.get(open.volume()).ledger().epoch();
    if (open.epoch() >= seen) return;
    throw ErrorCode.FENCED
        .exception("a newer run has taken over the volume")
        .attempted("send an image of %s with epoch %d".formatted(open.volume(), open.epoch()))
        .found("epoch " + seen);
  }

  /**
   * Checks for space up front; otherwise every attempt would send a batch of ranges and then fail.
   */
  private void requireSpace(Message.OpenImage open) throws IOException {
    long concurrency =
        (long) context.config().transfers().buffers() * Message.ImageChunk.RANGE_BYTES;
    store
        .ensureVolumeDirectory(open.volume())
        .requireSpace(Math.min(open.sizeBytes(), concurrency));
  }

  /** Returns the final message for the caller to send. */
  private Message receive(Channel channel, Message.OpenImage open)
      throws BackstayException, IOException, InterruptedException {
    ArchiveVolumeMetadata volume = store.get(open.volume());
    Optional<ImageRecord> known = volume.findImageByOperation(open.operation());
    if (known.isPresent()) {
      return new Message.ImageResume(open.sizeBytes(), Optional.of(committed(known.get().point())));
    }
    requireSpace(open);
    boolean compares = open.comparison().isPresent();
    OperationKind kind = compares ? OperationKind.HASH_BACKUP : OperationKind.FULL_BACKUP;
    if (compares && volume.images().isEmpty()) throw HashBackupIngest.needsFullBackupError(open);
    // Check under the metadata lock, so that a concurrent operation either sees this transfer or is
    // already in the ledger.
    store.updateOrRefuse(
        open.volume(),
        now -> {
          ArchiveVolumeMetadata.TABLE.requireAllowedTransition(
              open.volume(), now.state(), kind, now.ledger().runningKinds());
          return now;
        });
    if (open.logOrigin().isPresent()) requireOpen(volume, open);
    return compares
        ? hashBackups.receive(channel, open)
        : committed(ImageIngest.of(archive, open).receive(channel, volume));
  }

  /** Rejects data from a session that has ended. */
  private void requireOpen(ArchiveVolumeMetadata volume, Message.OpenImage open)
      throws BackstayException, IOException {
    Message.ImageLogStart origin = open.logOrigin().orElseThrow();
    if (!volume.isPlausibleSessionAndGid(origin.session().number(), origin.begin().gid()))
      throw ErrorCode.BAD_INPUT
          .exception("the image is too far ahead of this archive's points")
          .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
          .found("this archive's next gid is %d".formatted(volume.nextGid()));
    if (archive.diffStores().isLogDiverged(open.volume(), origin.begin()))
      throw ErrorCode.SOURCE_OUTDATED
          .exception("the archive already has newer writes from this log")
          .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
          .found("a different cut with the same gid, or later cuts");
    boolean other =
        archive.diffStores().isSessionNumberTakenByOther(open.volume(), origin.session())
            || volume.sessions().isSessionSuperseded(origin.session())
            || !open.isReplica() && isOvertaken(volume, origin);
    if (!other) return;
    throw ErrorCode.LOG_DIVERGED
        .exception("the archive has a different log for this volume")
        .attempted("send an image of %s at %s".formatted(open.volume(), origin.begin()))
        .found(volume.sessions().toString())
        .next(
            "backstay volume reset %1$s, then backstay backup full %1$s".formatted(open.volume()));
  }

  /**
   * Whether the newest point comes from another storage server's log and has a higher gid than the
   * new data. If so, the sender must start a new session, because the point with the highest gid
   * must always be the newest state.
   */
  private boolean isOvertaken(ArchiveVolumeMetadata volume, Message.ImageLogStart origin)
      throws IOException {
    RestorablePoints there = archive.points().restorablePoints(volume);
    return there
        .newest()
        .filter(point -> point.gid() >= origin.begin().gid())
        .flatMap(point -> there.recipe(point.gid()))
        .filter(recipe -> recipe.endCut().session() != origin.session().number())
        .isPresent();
  }

  private static Message.Committed committed(Point point) {
    return new Message.Committed(point.gid(), point.time(), point.proof());
  }
}
