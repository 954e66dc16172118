package io.backstay.archive.bucket;

import io.backstay.bucket.BucketException;
import io.backstay.bucket.ChangeSource;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PieceUploader;
import io.backstay.bucket.PointRecord;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.WorkResult;
import java.io.IOException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * One attempt to bring a series up to date. It uploads every point that was created on request, the
 * last point of each day, and the newest point. The other points of a log are merged into these.
 *
 * <p>For each point, every step is durable before the next one starts:
 *
 * <pre>
 *   confirm that the store still has the uploads that the point will be based on
 *   hold the point at the archive, and note the draft
 *   upload the pieces, noting each one; an interrupted attempt resumes here
 *   confirm that the store has all pieces
 *   upload the record: the point now exists
 *   note the point as stored, and move the hold for the next diff to it
 * </pre>
 */
final class SeriesUploader {
  /** A restore applies the diffs one by one, so a chain is shortened when it has this many. */
  private static final int CHAIN_MAX = 1000;

  /** Below this size, diffs are not worth replacing with a new full image. */
  private static final long DIFF_BYTES_MIN = PieceBufferPool.PIECE_BYTES;

  private final SeriesMetadataStore.Writer writer;
  private final SeriesObjectMaintainer objects;
  private final UploadSource local;
  private final PieceUploader pieces;
  private final UploadStartListener listener;
  private final String archive;

  /**
   * @param archive the archive's name
   */
  SeriesUploader(
      SeriesMetadataStore.Writer writer,
      SeriesObjectMaintainer objects,
      UploadSource local,
      PieceUploader pieces,
      UploadStartListener listener,
      String archive) {
    this.writer = writer;
    this.objects = objects;
    this.local = local;
    this.pieces = pieces;
    this.listener = listener;
    this.archive = archive;
  }

  /** Hears of each upload before it starts or resumes. */
  interface UploadStartListener {
    void onUploadStart(PointRecord record, long offset) throws BackstayException;
  }

  /**
   * @param points the number of points that are new in the bucket
   */
  record Result(WorkResult.ReplicationMethod transferKind, long gid, int points) {}

  /**
   * Returns when the bucket has the point that was the newest at the start.
   *
   * @param newestOnly whether to skip the points before that one
   */
  Result run(boolean newestOnly) throws BackstayException, IOException, InterruptedException {
    Optional<UploadRecord> newestStored = head();
    if (newestStored.isPresent()) objects.inspect(uploads().chain(newestStored.get()), 0);
    Set<String> before = new HashSet<>(uploads().chainInfos().keySet());
    int pointsBefore = uploads().bestPerPoint().size();
    long target = newestToUpload(0).gid();
    for (UploadRecord draft : uploads().inState(UploadRecord.State.DRAFT)) resume(draft);
    for (Optional<Point> next; (next = next(target, newestOnly)).isPresent(); ) {
      Optional<UploadRecord> base = base(next.get());
      local.holdPoint(UploadSource.HoldPurpose.UPLOAD, next.get());
      upload(next.get(), base);
    }
    UploadRecord newest = head().orElseThrow();
    if (local.contains(newest.point()))
      local.holdPoint(UploadSource.HoldPurpose.BASE, newest.point());
    local.releaseHold(UploadSource.HoldPurpose.UPLOAD);
    List<UploadRecord> added =
        uploads().inState(UploadRecord.State.STORED).stream()
            .filter(upload -> !before.contains(upload.id()))
            .toList();
    // The new points are protected only if the uploads that they are based on are locked too.
    objects.renewLocks(
        uploads()
            .withBases(
                Stream.concat(added.stream(), Stream.of(newest)).map(UploadRecord::id).toList()));
    WorkResult.ReplicationMethod transferKind =
        added.isEmpty()
            ? WorkResult.ReplicationMethod.NOTHING
            : added.stream().anyMatch(upload -> upload.record().base().isEmpty())
                ? WorkResult.ReplicationMethod.FULL
                : WorkResult.ReplicationMethod.DIFFS;
    return new Result(
        transferKind, newest.point().gid(), uploads().bestPerPoint().size() - pointsBefore);
  }

  /**
   * The newest point, or for a continuous VM the newest that is a backup or ends a day. The VM's
   * disks are uploaded at different times, and would otherwise have no moment in common.
   */
  private Point newestToUpload(long fromGid) throws IOException {
    List<Point> points = local.pointsFrom(fromGid);
    LocalDate today = day(points.getLast().unchangedUntil());
    return points.reversed().stream()
        .filter(point ->
            point.proof() != Point.ConsistencyProof.CONTINUOUS || !day(point).equals(today))
        .findFirst()
        .orElseGet(points::getFirst);
  }

  private UploadGraph uploads() {
    return writer.uploads();
  }

  /** The upload of the newest point in the bucket. */
  private Optional<UploadRecord> head() {
    return uploads().bestPerPoint().reversed().stream().findFirst();
  }

  private boolean isIntact(UploadRecord upload) {
    return Optional.ofNullable(uploads().chainInfos().get(upload.id()))
        .filter(UploadGraph.ChainInfo::isIntact)
        .isPresent();
  }

  /** The next point to upload; empty if the bucket is up to date. */
  private Optional<Point> next(long target, boolean newestOnly) throws IOException {
    Optional<UploadRecord> head = head();
    long last = head.map(upload -> upload.point().gid()).orElse(-1L);
    if (last >= target) {
      Point newest = newestToUpload(target);
      if (isIntact(head.get()) && local.contains(head.get().point())) return Optional.empty();
      // The newest point is damaged in the bucket, or the archive was rolled back behind it.
      boolean exists =
          uploads().bestPerPoint().stream()
              .anyMatch(upload -> upload.record().matches(newest) && isIntact(upload));
      return exists ? Optional.empty() : Optional.of(newest);
    }
    List<Point> later = local.pointsFrom(newestOnly ? target : last + 1);
    for (int i = 0; ; i++) {
      Point point = later.get(i);
      if (point.explicit() || point.gid() >= target || !day(point).equals(day(later.get(i + 1))))
        return Optional.of(point);
    }
  }

  /**
   * The upload from which the point's diff starts; empty if a full image must be sent.
   *
   * <p>At the end of a month, the month's last point is first uploaded once more, as a single diff
   * from the point that the month began with. The new month continues from that upload, so the old
   * month's other points can be deleted even if its last point is kept for years.
   */
  private Optional<UploadRecord> base(Point point)
      throws BackstayException, IOException, InterruptedException {
    Optional<UploadRecord> head =
        head().filter(this::isIntact).filter(upload -> upload.point().gid() < point.gid());
    if (head.isEmpty()) return Optional.empty();
    List<UploadRecord> chain = uploads().chain(head.get());
    // After a long outage, the archive may have only an earlier point in common with the bucket.
    while (!chain.isEmpty() && !local.contains(chain.getLast().point()))
      chain = chain.subList(0, chain.size() - 1);
    if (chain.isEmpty()) return Optional.empty();
    UploadRecord last = chain.getLast();
    int start = chain.size() - 1;
    while (start > 0 && month(chain.get(start).point()).equals(month(last.point()))) start--;
    boolean isEnd = !month(point).equals(month(last.point())) || chain.size() >= CHAIN_MAX;
    if (isEnd && chain.size() - start > 2) {
      Optional<UploadRecord> first = Optional.of(chain.get(start));
      local.holdPoint(UploadSource.HoldPurpose.BASE, last.point());
      last = upload(last.point(), local.contains(first.get().point()) ? first : Optional.empty());
      chain = uploads().chain(last);
    }
    long diffBytes = chain.stream().skip(1).mapToLong(UploadRecord::bytes).sum();
    boolean isOutgrown =
        diffBytes > Math.max(DIFF_BYTES_MIN, chain.getFirst().bytes()) || chain.size() >= CHAIN_MAX;
    return isOutgrown ? Optional.empty() : Optional.of(last);
  }

  private LocalDate day(Point point) {
    return day(point.time());
  }

  private LocalDate day(Instant time) {
    ZoneId zone =
        writer.series().state().effectivePolicy().map(RetentionPolicy::zone).orElse(ZoneOffset.UTC);
    return LocalDate.ofInstant(time, zone);
  }

  private YearMonth month(Point point) {
    return YearMonth.from(day(point));
  }

  private UploadRecord upload(Point point, Optional<UploadRecord> base)
      throws BackstayException, IOException, InterruptedException {
    SeriesState state = writer.series().state();
    var record =
        new PointRecord(
            objects.bucket().newId(),
            state.name(),
            state.volume(),
            state.createdVersion(),
            archive,
            state.history(),
            point.withTimeBounds(Optional.empty(), point.timeRange()),
            local.logOriginOf(point),
            base.map(UploadRecord::id),
            PointRecord.Pieces.NONE);
    UploadRecord draft = UploadRecord.draft(record, objects.locks().expiryForNewLock());
    writer.put(draft);
    return finish(draft, base);
  }

  /** Finishes the draft of an earlier attempt, or discards it if what it needs is gone. */
  private void resume(UploadRecord outline)
      throws BackstayException, IOException, InterruptedException {
    Optional<UploadRecord> base =
        outline.record().base().flatMap(uploads()::find).filter(this::isIntact);
    boolean hasBase =
        outline.record().base().isEmpty() || base.isPresent() && local.contains(base.get().point());
    if (hasBase && local.contains(outline.point())) finish(writer.loadWithPieces(outline), base);
    else writer.update(outline, UploadRecord::asDiscarded);
  }

  private UploadRecord finish(UploadRecord draft, Optional<UploadRecord> base)
      throws BackstayException, IOException, InterruptedException {
    listener.onUploadStart(draft.record(), draft.offset());
    var from = new PieceUploader.Progress(draft.record(), draft.offset());
    if (!from.isComplete())
      try (ChangeSource changes = local.openChanges(base.map(UploadRecord::point), draft.point())) {
        pieces.upload(
            from,
            changes,
            progress -> {
              writer.put(draft.withProgress(progress));
              local.holdPoint(
                  UploadSource.HoldPurpose.UPLOAD, draft.point()); // An upload can outlast a hold.
            });
      }
    UploadRecord complete = writer.loadWithPieces(draft);
    Optional<UploadRecord.Damage> damage = objects.checkPieces(complete);
    if (damage.isPresent()) {
      writer.put(complete.asDiscarded());
      throw new BucketException(
          ErrorInfo.of(ErrorCode.SERVER_FAILED, "the store did not keep an uploaded piece")
              .found(damage.get().found())
              .next("check the bucket's lifecycle rules; the point is uploaded again"));
    }
    UploadRecord stored = complete.storedAs(objects.writeRecord(complete.record()));
    writer.put(stored);
    local.holdPoint(UploadSource.HoldPurpose.BASE, stored.point());
    return stored.withoutPieces();
  }
}
