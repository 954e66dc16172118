package io.backstay.archive.bucket;

import io.backstay.bucket.BucketException;
import io.backstay.bucket.Changes;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PieceUpload;
import io.backstay.bucket.PointRecord;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.WorkResult;
import java.io.IOException;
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
 * One attempt to bring a series up to date (rules Q4, Q5). It uploads every point that was created
 * on request, the last point of each day, and the newest point. The other points of a log are
 * merged into these.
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
 *
 * @param archive the archive's name
 */
record SeriesUpload(
    Series.Open open,
    SeriesObjects objects,
    LocalPoints local,
    PieceUpload pieces,
    Steps steps,
    String archive) {
  /** A restore applies the diffs one by one, so a chain is shortened when it has this many. */
  private static final int CHAIN_MAX = 1000;

  /** Below this size, diffs are not worth replacing with a new full image. */
  private static final long DIFF_BYTES_MIN = PieceMemory.PIECE_BYTES;

  /** Hears of each upload before it starts or resumes. */
  interface Steps {
    void begin(PointRecord record, long offset) throws RefusedException;
  }

  /**
   * @param points the number of points that are new in the bucket
   */
  record Result(WorkResult.Way way, long gid, int points) {}

  /**
   * Returns when the bucket has the point that was the newest at the start.
   *
   * @param newestOnly whether to skip the points before that one
   */
  Result run(boolean newestOnly) throws RefusedException, IOException, InterruptedException {
    Optional<Upload> newestStored = head();
    if (newestStored.isPresent()) objects.inspect(uploads().chain(newestStored.get()), 0);
    Set<String> before = new HashSet<>(uploads().needs().keySet());
    int pointsBefore = uploads().best().size();
    long target = local.from(0).getLast().gid();
    for (Upload draft : uploads().in(Upload.State.DRAFT)) resume(draft);
    for (Optional<Point> next; (next = next(target, newestOnly)).isPresent(); ) {
      Optional<Upload> base = base(next.get());
      local.keep(LocalPoints.Purpose.UPLOAD, next.get());
      upload(next.get(), base);
    }
    Upload newest = head().orElseThrow();
    if (local.has(newest.point())) local.keep(LocalPoints.Purpose.BASE, newest.point());
    local.release(LocalPoints.Purpose.UPLOAD);
    List<Upload> added =
        uploads().in(Upload.State.STORED).stream()
            .filter(one -> !before.contains(one.id()))
            .toList();
    // The new points are protected only if the uploads that they are based on are locked too.
    objects.renewLocks(
        uploads()
            .withBases(Stream.concat(added.stream(), Stream.of(newest)).map(Upload::id).toList()));
    WorkResult.Way way =
        added.isEmpty()
            ? WorkResult.Way.NOTHING
            : added.stream().anyMatch(one -> one.record().base().isEmpty())
                ? WorkResult.Way.FULL
                : WorkResult.Way.DIFFS;
    return new Result(way, newest.point().gid(), uploads().best().size() - pointsBefore);
  }

  private Uploads uploads() {
    return open.uploads();
  }

  /** The upload of the newest point in the bucket. */
  private Optional<Upload> head() {
    return uploads().best().reversed().stream().findFirst();
  }

  private boolean isIntact(Upload upload) {
    return Optional.ofNullable(uploads().needs().get(upload.id()))
        .filter(Uploads.Needs::isIntact)
        .isPresent();
  }

  /** The next point to upload; empty if the bucket is up to date. */
  private Optional<Point> next(long target, boolean newestOnly) throws IOException {
    Optional<Upload> head = head();
    long last = head.map(one -> one.point().gid()).orElse(-1L);
    if (last >= target) {
      Point newest = local.from(target).getLast();
      if (isIntact(head.get()) && local.has(head.get().point())) return Optional.empty();
      // The newest point is damaged in the bucket, or the archive was rolled back behind it.
      boolean isThere =
          uploads().best().stream().anyMatch(one -> one.record().isOf(newest) && isIntact(one));
      return isThere ? Optional.empty() : Optional.of(newest);
    }
    List<Point> later = local.from(newestOnly ? target : last + 1);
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
  private Optional<Upload> base(Point point)
      throws RefusedException, IOException, InterruptedException {
    Optional<Upload> head =
        head().filter(this::isIntact).filter(one -> one.point().gid() < point.gid());
    if (head.isEmpty()) return Optional.empty();
    List<Upload> chain = uploads().chain(head.get());
    // After a long outage, the archive may have only an earlier point in common with the bucket.
    while (!chain.isEmpty() && !local.has(chain.getLast().point()))
      chain = chain.subList(0, chain.size() - 1);
    if (chain.isEmpty()) return Optional.empty();
    Upload last = chain.getLast();
    int start = chain.size() - 1;
    while (start > 0 && month(chain.get(start).point()).equals(month(last.point()))) start--;
    boolean isEnd = !month(point).equals(month(last.point())) || chain.size() >= CHAIN_MAX;
    if (isEnd && chain.size() - start > 2) {
      Optional<Upload> first = Optional.of(chain.get(start));
      local.keep(LocalPoints.Purpose.BASE, last.point());
      last = upload(last.point(), local.has(first.get().point()) ? first : Optional.empty());
      chain = uploads().chain(last);
    }
    long diffBytes = chain.stream().skip(1).mapToLong(Upload::bytes).sum();
    boolean isOutgrown =
        diffBytes > Math.max(DIFF_BYTES_MIN, chain.getFirst().bytes()) || chain.size() >= CHAIN_MAX;
    return isOutgrown ? Optional.empty() : Optional.of(last);
  }

  private LocalDate day(Point point) {
    ZoneId zone =
        open.series().state().inEffect().map(RetentionPolicy::zone).orElse(ZoneOffset.UTC);
    return LocalDate.ofInstant(point.time(), zone);
  }

  private YearMonth month(Point point) {
    return YearMonth.from(day(point));
  }

  private Upload upload(Point point, Optional<Upload> base)
      throws RefusedException, IOException, InterruptedException {
    SeriesState state = open.series().state();
    var record =
        new PointRecord(
            objects.bucket().newId(),
            state.name(),
            state.volume(),
            state.born(),
            archive,
            state.history(),
            point.with(Optional.empty(), point.doubt()),
            local.origin(point),
            base.map(Upload::id),
            PointRecord.Pieces.NONE);
    Upload draft = Upload.draft(record, objects.locks().until());
    open.put(draft);
    return finish(draft, base);
  }

  /** Finishes the draft of an earlier attempt, or discards it if what it needs is gone. */
  private void resume(Upload outline) throws RefusedException, IOException, InterruptedException {
    Optional<Upload> base = outline.record().base().flatMap(uploads()::find).filter(this::isIntact);
    boolean hasBase =
        outline.record().base().isEmpty() || base.isPresent() && local.has(base.get().point());
    if (hasBase && local.has(outline.point())) finish(open.whole(outline), base);
    else open.change(outline, Upload::discarded);
  }

  private Upload finish(Upload draft, Optional<Upload> base)
      throws RefusedException, IOException, InterruptedException {
    steps.begin(draft.record(), draft.offset());
    var from = new PieceUpload.Progress(draft.record(), draft.offset());
    if (!from.isComplete())
      try (Changes changes = local.changes(base.map(Upload::point), draft.point())) {
        pieces.run(
            from,
            changes,
            progress -> {
              open.put(draft.at(progress));
              local.keep(
                  LocalPoints.Purpose.UPLOAD, draft.point()); // An upload can outlast a hold.
            });
      }
    Upload complete = open.whole(draft);
    Optional<Upload.Damage> damage = objects.confirm(complete);
    if (damage.isPresent()) {
      open.put(complete.discarded());
      throw new BucketException(
          Refusal.of(RefusalCode.SERVER_FAILED, "the store did not keep an uploaded piece")
              .found(damage.get().found())
              .next("check the bucket's lifecycle rules; the point is uploaded again"));
    }
    Upload stored = complete.storedAs(objects.writeRecord(complete.record()));
    open.put(stored);
    local.keep(LocalPoints.Purpose.BASE, stored.point());
    return stored.outline();
  }
}
