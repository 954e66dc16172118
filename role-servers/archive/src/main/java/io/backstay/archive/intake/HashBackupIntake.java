package io.backstay.archive.intake;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.PlainPoint;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.ArchiveParts;
import io.backstay.archive.points.HashBackupDraft;
import io.backstay.archive.points.KnownDamage;
import io.backstay.archive.points.PartialHashBackup;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.Recipe;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.chain.Snap;
import io.backstay.diff.SortedDiffWriter;
import io.backstay.model.Compression;
import io.backstay.model.Cut;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.model.Shipping;
import io.backstay.seam.BufferPool;
import io.backstay.seam.Directory;
import io.backstay.server.RoleParts;
import io.backstay.transfer.ImageReceiver;
import io.backstay.volume.VolumeStore;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Channel;
import io.backstay.wire.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives a hash backup (rule H1). Each step is durable before the next one starts:
 *
 * <pre>
 *   hold the newest point, expect the storage server's session
 *   send the hashes of the point, receive the differences, write them as a diff;
 *     an interrupted attempt resumes here                      ({@link HashBackupDraft})
 *   give the diff its final name: that is the commit, and the point has a second branch
 *   release the point: the diff protects it now
 * </pre>
 */
final class HashBackupIntake {
  private static final Logger LOG = LoggerFactory.getLogger(HashBackupIntake.class);

  /** Number of recent hash backups to search when an operation repeats its request. */
  private static final int RECENT_MAX = 64;

  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final VolumeHistories histories;
  private final PointImages points;

  /** Operations that turned off block-level comparison after a checksum collision. */
  private final Set<String> mistaken = ConcurrentHashMap.newKeySet();

  HashBackupIntake(ArchiveParts at) {
    this.parts = at.parts();
    this.store = at.store();
    this.histories = at.histories();
    this.points = at.points();
  }

  /** Returns the final message for the caller to send. */
  Message receive(Channel channel, Message.OpenImage open)
      throws RefusedException, IOException, InterruptedException {
    Optional<Message.Committed> done = committed(open);
    if (done.isPresent()) return new Message.ImageResume(open.sizeBytes(), done);
    Optional<PartialHashBackup> left = left(open);
    Recipe recipe = hold(open, left);
    try {
      if (open.origin().isPresent()) requireGap(open, recipe);
      Optional<PartialHashBackup> fitting = left.filter(one -> one.leadsFrom(recipe));
      PartialHashBackup from =
          fitting.isPresent()
              ? fitting.get().by(open.operation())
              : PartialHashBackup.begin(open, origin(open), recipe.end());
      Directory directory = store.directory(open.volume());
      try (HashBackupDraft draft =
          HashBackupDraft.open(directory, from, compression(open.volume()))) {
        return receive(channel, open, recipe, draft);
      }
    } finally {
      store.update(open.volume(), before -> before.release(open.operation()));
    }
  }

  /**
   * The partial diff of an earlier attempt, if that attempt can be resumed. It can be resumed if
   * the log covers every change since the attempt's start cut (rule X4), or if the source has not
   * been written to (rule L10).
   */
  private Optional<PartialHashBackup> left(Message.OpenImage open) throws IOException {
    Optional<PartialHashBackup> left =
        HashBackupDraft.left(store.directory(open.volume())).filter(one -> one.isOf(open));
    if (left.isEmpty() || open.isReplica()) return left;
    long begin = left.get().origin().begin().gid();
    boolean fits =
        open.origin().isPresent()
            ? histories.leadOn(open.volume(), open.origin().get().session(), begin)
            : isFree(open.volume(), begin);
    return left.filter(_ -> fits);
  }

  /** Whether this gid is still free for a new point of a plain volume. */
  private boolean isFree(String volume, long gid) throws IOException {
    return store.get(volume).plainGid(0, histories.nextGid(volume)) <= gid;
  }

  /** The result of this operation, if it was already committed and only the reply was lost. */
  private Optional<Message.Committed> committed(Message.OpenImage open) throws IOException {
    DiffStore diffs = histories.of(open.volume());
    Diffs compared = diffs.all().compared();
    for (KeptDiff kept :
        compared.subList(Math.max(0, compared.size() - RECENT_MAX), compared.size()))
      if (diffs.sidecar(kept).operation().equals(Optional.of(open.operation())))
        return Optional.of(committed(kept));
    return Optional.empty();
  }

  private static Message.Committed committed(KeptDiff kept) {
    return new Message.Committed(kept.end().gid(), kept.end().time(), kept.proof());
  }

  /** Holds the newest point, or the point that an interrupted attempt used. Returns its recipe. */
  private Recipe hold(Message.OpenImage open, Optional<PartialHashBackup> left)
      throws RefusedException, IOException {
    ArchiveVolume after =
        store.change(
            open.volume(),
            before -> {
              RestorablePoints there = points.of(before);
              Point newest = there.newest().orElseThrow(() -> needsFullBackup(open));
              // For a logged volume, compare with the point that the earlier attempt used, even if
              // more of the old log has arrived since. A plain volume's diff always starts at the
              // newest point.
              long gid =
                  left.filter(_ -> before.isLogged())
                      .flatMap(one -> there.recipe(one.point().gid()).filter(one::leadsFrom))
                      .map(Recipe::gid)
                      .orElse(newest.gid());
              return open.origin()
                  .map(origin -> before.expecting(origin.session()))
                  .orElse(before)
                  .hold(
                      new Hold(
                          open.operation(),
                          gid,
                          parts.holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING)));
            });
    long gid =
        after.holds().stream()
            .filter(hold -> hold.operation().equals(open.operation()))
            .findFirst()
            .orElseThrow()
            .gid();
    return points.of(after).recipe(gid).orElseThrow();
  }

  static RefusedException needsFullBackup(Message.OpenImage open) {
    return new RefusedException(
        Refusal.of(RefusalCode.NEEDS_FULL_BACKUP, "the archive has no point to compare with")
            .attempted("hash backup of " + open.volume())
            .next("backstay backup full " + open.volume()));
  }

  private Message receive(
      Channel channel, Message.OpenImage open, Recipe recipe, HashBackupDraft draft)
      throws RefusedException, IOException, InterruptedException {
    String volume = open.volume();
    Message.LogOrigin origin = draft.begun().origin();
    DiffStore diffs = histories.of(volume);
    PointImage point = points.open(volume, recipe.gid());
    long below = Math.min(point.sizeBytes(), open.sizeBytes());
    boolean isDoubted = isDoubted(volume);
    Message.ImageResume resume =
        new Message.ImageResume(
            draft.begun().upTo(),
            Optional.empty(),
            open.origin().map(_ -> origin.begin()),
            below,
            Optional.of(recipe.end()).filter(_ -> open.origin().isEmpty() && !isDoubted));
    // Not from the pool: threads that hold one pool buffer while waiting for another could
    // deadlock.
    ByteBuffer old = BufferPool.aligned(Message.ImageChunk.RANGE_BYTES);
    try (HashesAhead hashes =
        HashesAhead.ofPoint(
            parts, channel, resume, point, !mistaken.contains(open.operation()), isDoubted)) {
      HashBackupSink sink = new HashBackupSink(point, draft, old);
      Message.ImageEnd end = receive(channel, open, resume, hashes, sink);
      draft.finish();
      DiffSidecar sidecar = sidecar(open, origin, recipe, end, draft.writer());
      KeptDiff kept = draft.commit(diffs, sidecar);
      LOG.info(
          "{}: stored {} bytes of changes since point {}: {}",
          volume,
          kept.fileBytes(),
          recipe.gid(),
          kept);
      store.update(volume, before -> before.expecting(origin.session()));
      return committed(kept);
    }
  }

  private Message.ImageEnd receive(
      Channel channel,
      Message.OpenImage open,
      Message.ImageResume resume,
      HashesAhead hashes,
      HashBackupSink sink)
      throws RefusedException, IOException, InterruptedException {
    try {
      return new ImageReceiver(parts.time(), parts.pool(), parts.config().transfers())
          .receiveAnswered(channel, sink, resume, open.sizeBytes(), hashes::reached);
    } finally {
      if (sink.isMistaken()) mistaken.add(open.operation());
    }
  }

  /** The new point's origin: a position in the volume's log, or the next gid of a plain volume. */
  private Message.LogOrigin origin(Message.OpenImage open) throws IOException {
    if (open.origin().isPresent()) return open.origin().get();
    long gid = store.get(open.volume()).plainGid(open.epoch(), histories.nextGid(open.volume()));
    return PlainPoint.of(gid, open.moment().orElse(parts.time().now()), open.sizeBytes());
  }

  /** Requires a gap in the log; otherwise the log already contains every change (rule H3). */
  private void requireGap(Message.OpenImage open, Recipe recipe)
      throws RefusedException, IOException {
    Session session = open.origin().orElseThrow().session();
    Cut end = recipe.end();
    long known = points.of(open.volume()).latestGid().orElse(recipe.gid());
    boolean lost =
        open.comparison().orElseThrow().letGoGid().filter(gid -> gid > known).isPresent();
    boolean sameLog = end.session() == session.number();
    if (lost || !sameLog || !histories.leadOn(open.volume(), session, recipe.gid())) return;
    if (isDoubted(open.volume()))
      throw new RefusedException(
          RefusalCode.LOG_DIVERGED,
          "the archive's copy differs from the source: starting a new log");
    HashBackupDraft.giveUp(store.directory(open.volume()));
    throw new RefusedException(
        Refusal.of(RefusalCode.LOG_INTACT, "the archive is not missing any part of the log")
            .attempted("hash backup of " + open.volume())
            .found("the log has no gap since the newest point, dated " + end.time())
            .next("to check the archive's data: backstay verify %s".formatted(open.volume())));
  }

  private boolean isDoubted(String volume) throws IOException {
    return new KnownDamage(parts.config().name(), points, histories).isDoubted(store.get(volume));
  }

  private Compression compression(String volume) {
    return store
        .get(volume)
        .record()
        .flatMap(ProtectionRecord::shipping)
        .map(Shipping::compression)
        .orElse(Compression.DEFAULT);
  }

  private DiffSidecar sidecar(
      Message.OpenImage open,
      Message.LogOrigin origin,
      Recipe recipe,
      Message.ImageEnd end,
      SortedDiffWriter writer)
      throws IOException {
    if (open.origin().isPresent() && end.end().isEmpty())
      throw new IOException("the image of a logged volume has no end cut");
    Cut last = end.end().orElse(origin.begin());
    ProtectionRecord record = store.get(open.volume()).record().orElseThrow();
    return new DiffSidecar(
        open.volume(),
        origin.session(),
        Snap.clean(recipe.gid()),
        new Snap(origin.begin().gid(), last.gid()),
        recipe.end(),
        List.of(last),
        true,
        open.sizeBytes(),
        record.version(),
        record.archives(),
        writer.fileBytes(),
        writer.packs(),
        writer.checksums(),
        Optional.of(open.operation()),
        end.proof(),
        writer.table());
  }
}
