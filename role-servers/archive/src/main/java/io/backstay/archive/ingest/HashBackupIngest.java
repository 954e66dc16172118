package io.backstay.archive.ingest;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DamageAssessor;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.HashBackupDraft;
import io.backstay.archive.points.PartialHashBackup;
import io.backstay.archive.points.PointRecipe;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.chain.Snap;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Directory;
import io.backstay.server.ServerContext;
import io.backstay.transfer.ImageReceiver;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Message;
import io.backstay.wire.PlainVolumeCutFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives a hash backup. Each step is durable before the next one starts:
 *
 * <pre>
 *   hold the newest point, expect the storage server's session
 *   send the hashes of the point, receive the differences, write them as a diff;
 *     an interrupted attempt resumes here                      ({@link HashBackupDraft})
 *   give the diff its final name: that is the commit, and the point has a second branch
 *   release the point: the diff protects it now
 * </pre>
 */
final class HashBackupIngest {
  private static final Logger LOG = LoggerFactory.getLogger(HashBackupIngest.class);

  /** Number of recent hash backups to search when an operation repeats its request. */
  private static final int RECENT_MAX = 64;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;

  /** Operations that turned off block-level comparison after a checksum collision. */
  private final Set<String> mismatched = ConcurrentHashMap.newKeySet();

  HashBackupIngest(ArchiveContext archive) {
    this.context = archive.context();
    this.store = archive.store();
    this.diffStores = archive.diffStores();
    this.points = archive.points();
  }

  /** Returns the final message for the caller to send. */
  Message receive(Channel channel, Message.OpenImage open)
      throws BackstayException, IOException, InterruptedException {
    Optional<Message.Committed> done = committed(open);
    if (done.isPresent()) {
      // A crash right after the commit leaves the hold, and the gid unrecorded.
      store.update(
          open.volume(),
          before -> before.withoutHold(open.operation()).withMinNextGid(done.get().gid() + 1));
      return new Message.ImageResume(open.sizeBytes(), done);
    }
    Optional<PartialHashBackup> resumable = findResumable(open);
    PointRecipe recipe = hold(open, resumable);
    try {
      if (open.logOrigin().isPresent()) requireGap(open, recipe);
      Optional<PartialHashBackup> fitting = resumable.filter(backup -> backup.isBasedOn(recipe));
      PartialHashBackup from =
          fitting.isPresent()
              ? fitting.get().withOperation(open.operation())
              : PartialHashBackup.initial(open, origin(open), recipe.endCut());
      Directory directory = store.ensureVolumeDirectory(open.volume());
      try (HashBackupDraft draft =
          HashBackupDraft.resumeOrCreate(directory, from, compression(open.volume()))) {
        return receive(channel, open, recipe, draft);
      }
    } finally {
      store.update(open.volume(), before -> before.withoutHold(open.operation()));
    }
  }

  /**
   * The partial diff of an earlier attempt, if that attempt can be resumed. It can be resumed if
   * the log covers every change since the attempt's start cut, or if the source has not been
   * written to.
   */
  private Optional<PartialHashBackup> findResumable(Message.OpenImage open) throws IOException {
    Optional<PartialHashBackup> resumable =
        HashBackupDraft.readSavedProgress(store.ensureVolumeDirectory(open.volume()))
            .filter(backup -> backup.hasSameSource(open));
    if (resumable.isEmpty() || open.isReplica()) return resumable;
    long begin = resumable.get().origin().begin().gid();
    boolean fits =
        open.logOrigin().isPresent()
            ? diffStores.isContinuousFrom(open.volume(), open.logOrigin().get().session(), begin)
            : isFree(open.volume(), begin);
    return resumable.filter(_ -> fits);
  }

  /** Whether this gid is still free for a new point of a plain volume. */
  private boolean isFree(String volume, long gid) throws IOException {
    return store.get(volume).nextGidForPlainVolume(0, diffStores.nextGid(volume)) <= gid;
  }

  /** The result of this operation, if it was already committed and only the reply was lost. */
  private Optional<Message.Committed> committed(Message.OpenImage open) throws IOException {
    DiffStore diffs = diffStores.diffStore(open.volume());
    DiffList compared = diffs.all().comparedDiffs();
    for (StoredDiff storedDiff :
        compared.subList(Math.max(0, compared.size() - RECENT_MAX), compared.size()))
      if (diffs.readSidecar(storedDiff).operation().equals(Optional.of(open.operation())))
        return Optional.of(committed(storedDiff));
    return Optional.empty();
  }

  private static Message.Committed committed(StoredDiff storedDiff) {
    return new Message.Committed(
        storedDiff.end().gid(), storedDiff.end().time(), storedDiff.proof());
  }

  /** Holds the newest point, or the point that an interrupted attempt used. Returns its recipe. */
  private PointRecipe hold(Message.OpenImage open, Optional<PartialHashBackup> resumable)
      throws BackstayException, IOException {
    ArchiveVolumeMetadata after =
        store.updateOrRefuse(
            open.volume(),
            before -> {
              RestorablePoints there = points.restorablePoints(before);
              Point newest = there.newest().orElseThrow(() -> needsFullBackupError(open));
              // For a logged volume, compare with the point that the earlier attempt used, even if
              // more of the old log has arrived since. A plain volume's diff always starts at the
              // newest point.
              long gid =
                  resumable
                      .filter(_ -> before.isLogged())
                      .flatMap(
                          backup -> there.recipe(backup.point().gid()).filter(backup::isBasedOn))
                      .map(PointRecipe::gid)
                      .orElse(newest.gid());
              return open.logOrigin()
                  .map(origin -> before.withPendingSession(origin.session()))
                  .orElse(before)
                  .withHold(
                      new Hold(
                          open.operation(),
                          gid,
                          context
                              .holdClock()
                              .now()
                              .plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING)));
            });
    long gid =
        after.holds().stream()
            .filter(hold -> hold.operation().equals(open.operation()))
            .findFirst()
            .orElseThrow()
            .gid();
    return points.restorablePoints(after).recipe(gid).orElseThrow();
  }

  static BackstayException needsFullBackupError(Message.OpenImage open) {
    return ErrorCode.NEEDS_FULL_BACKUP
        .exception("the archive has no point to compare with")
        .attempted("hash backup of " + open.volume())
        .next("backstay backup full " + open.volume());
  }

  private Message receive(
      Channel channel, Message.OpenImage open, PointRecipe recipe, HashBackupDraft draft)
      throws BackstayException, IOException, InterruptedException {
    String volume = open.volume();
    Message.ImageLogStart origin = draft.progressAtAttemptStart().origin();
    DiffStore diffs = diffStores.diffStore(volume);
    PointImage point = points.open(volume, recipe.gid());
    long below = Math.min(point.sizeBytes(), open.sizeBytes());
    boolean isSuspect = isSuspect(volume);
    Message.ImageResume resume =
        new Message.ImageResume(
            draft.progressAtAttemptStart().upTo(),
            Optional.empty(),
            open.logOrigin().map(_ -> origin.begin()),
            below,
            Optional.of(recipe.endCut()).filter(_ -> open.logOrigin().isEmpty() && !isSuspect));
    // Not from the pool: threads that hold one pool buffer while waiting for another could
    // deadlock.
    ByteBuffer old = BufferPool.allocateAligned(Message.ImageChunk.RANGE_BYTES);
    try (RangeHashSender hashes =
        RangeHashSender.ofPoint(
            context, channel, resume, point, !mismatched.contains(open.operation()), isSuspect)) {
      HashBackupSink sink = new HashBackupSink(point, draft, old);
      Message.ImageEnd end = receive(channel, open, resume, hashes, sink);
      draft.finish();
      DiffSidecar sidecar = sidecar(open, origin, recipe, end, draft.writer());
      StoredDiff storedDiff = draft.commit(diffs, sidecar);
      LOG.info(
          "{}: stored {} bytes of changes since point {}: {}",
          volume,
          storedDiff.fileBytes(),
          recipe.gid(),
          storedDiff);
      store.update(volume, before -> before.withPendingSession(origin.session()));
      return committed(storedDiff);
    }
  }

  private Message.ImageEnd receive(
      Channel channel,
      Message.OpenImage open,
      Message.ImageResume resume,
      RangeHashSender hashes,
      HashBackupSink sink)
      throws BackstayException, IOException, InterruptedException {
    try {
      return new ImageReceiver(context.env(), context.bufferPool(), context.config().transfers())
          .receiveAfterResume(channel, sink, resume, open.sizeBytes(), hashes::onSenderProgress);
    } finally {
      if (sink.hasMismatch()) mismatched.add(open.operation());
    }
  }

  /** The new point's origin: a position in the volume's log, or the next gid of a plain volume. */
  private Message.ImageLogStart origin(Message.OpenImage open) throws IOException {
    if (open.logOrigin().isPresent()) return open.logOrigin().get();
    long gid = store.get(open.volume()).gidForBackup(open, diffStores.nextGid(open.volume()));
    return PlainVolumeCutFactory.forPlainVolumePoint(
        gid, open.frozenAt().orElse(context.env().now()), open.sizeBytes());
  }

  /** Requires a gap in the log; otherwise the log already contains every change. */
  private void requireGap(Message.OpenImage open, PointRecipe recipe)
      throws BackstayException, IOException {
    LogSession session = open.logOrigin().orElseThrow().session();
    Cut end = recipe.endCut();
    long known =
        points.restorablePoints(open.volume()).highestGidIncludingDirty().orElse(recipe.gid());
    boolean lost =
        open.comparison().orElseThrow().releasedGid().filter(gid -> gid > known).isPresent();
    boolean sameLog = end.session() == session.number();
    if (lost || !sameLog || !diffStores.isContinuousFrom(open.volume(), session, recipe.gid()))
      return;
    if (isSuspect(open.volume()))
      throw ErrorCode.LOG_DIVERGED.exception(
          "the archive's copy differs from the source: starting a new log");
    HashBackupDraft.discard(store.ensureVolumeDirectory(open.volume()));
    throw ErrorCode.LOG_INTACT
        .exception("the archive is not missing any part of the log")
        .attempted("hash backup of " + open.volume())
        .found("the log has no gap since the newest point, dated " + end.time())
        .next("to check the archive's data: backstay verify %s".formatted(open.volume()));
  }

  private boolean isSuspect(String volume) throws IOException {
    return new DamageAssessor(context.config().name(), points, diffStores)
        .isNewestDamaged(store.get(volume));
  }

  private Compression compression(String volume) {
    return store
        .get(volume)
        .record()
        .flatMap(VolumeRecord::shipping)
        .map(ShippingSettings::compression)
        .orElse(Compression.DEFAULT);
  }

  private DiffSidecar sidecar(
      Message.OpenImage open,
      Message.ImageLogStart origin,
      PointRecipe recipe,
      Message.ImageEnd end,
      SortedDiffWriter writer)
      throws IOException {
    if (open.logOrigin().isPresent() && end.end().isEmpty())
      throw new IOException("the image of a logged volume has no end cut");
    Cut last = end.end().orElse(origin.begin());
    VolumeRecord record = store.get(open.volume()).record().orElseThrow();
    return new DiffSidecar(
        open.volume(),
        origin.session(),
        Snap.clean(recipe.gid()),
        new Snap(origin.begin().gid(), last.gid()),
        recipe.endCut(),
        List.of(last),
        true,
        open.sizeBytes(),
        record.version(),
        record.archives(),
        writer.bytesWritten(),
        writer.packStartSectors(),
        writer.checksums(),
        Optional.of(open.operation()),
        end.proof(),
        writer.checksumTable());
  }
}
