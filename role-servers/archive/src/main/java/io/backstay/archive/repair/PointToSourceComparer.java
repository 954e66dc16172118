package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.WorkResult.SourceVerified;
import io.backstay.operation.RunningOperation;
import io.backstay.transfer.ImageRange;
import io.backstay.transfer.RangeHash;
import io.backstay.transfer.RateLimiter;
import io.backstay.wire.ComputeSourceHashes;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Reply;
import io.backstay.wire.SourceHashes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Compares a point with the source, range by range, while clients write:
 *
 * <pre>
 *   archive                                   source
 *   ask for a moment ---------------------->  a cut; from now on, it tracks written ranges
 *   wait for that point, hold it
 *   ask for hashes of all ranges ---------->  current hashes, and what was written since the cut
 *   compare ranges that were not written
 *   the others again, at later cuts; after {@link #PASSES} of them:
 *   ask for a moment and hashes ----------->  a cut; no newer log is applied until they are read
 * </pre>
 *
 * <p>If a hole follows the requested ranges, the reply also says where that hole ends. Ranges that
 * are holes on both sides are not requested.
 *
 * <p>The source of a plain volume has no cuts. It is compared with the newest point; if the source
 * has changed since that backup, nothing is proven.
 */
final class PointToSourceComparer {
  private static final int RANGE_BYTES = ImageChunk.RANGE_BYTES;
  private static final int PASSES = 3;

  /** Ranges compared per follow-up cut. Kept small so that few of them change in the meantime. */
  private static final int LATER_RANGES = 1024;

  /** Number of ranges read at a time while the source has stopped applying its log. */
  private static final int HOT_RANGES = 8;

  /** Number of requests in flight, to keep both sides reading. */
  private static final int CONCURRENT_REQUESTS = 3;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** How long to wait before reporting a gap: diffs from two proxies may arrive out of order. */
  private static final Duration DISORDER = Duration.ofSeconds(10);

  private final VerifySourceTask owner;
  private final RunningOperation operation;
  private final String volume;
  private final RateLimiter rateLimiter;
  private final MismatchCollector mismatchCollector = new MismatchCollector();

  /** Ranges that have not been compared yet. */
  private final BitSet remaining = new BitSet();

  private long comparedBytes;
  private Optional<Point> point = Optional.empty();

  PointToSourceComparer(
      VerifySourceTask owner, RunningOperation operation, VerifySourceRequest work) {
    this.owner = owner;
    this.operation = operation;
    this.volume = operation.volume();
    this.rateLimiter = new RateLimiter(owner.context().env(), work.bytesPerSecondMax());
  }

  SourceVerified verify() throws BackstayException, IOException, InterruptedException {
    try {
      return compared();
    } catch (CorruptImageException e) {
      throw ErrorCode.CORRUPT
          .exception("the archive's copy is damaged")
          .attempted("compare %s with the source".formatted(volume))
          .found(e.getMessage())
          .next("run 'backstay status' to see the repair command");
    }
  }

  private SourceVerified compared() throws BackstayException, IOException, InterruptedException {
    SourceHashes begin = queryHashes(List.of(), Optional.empty());
    remaining.set(0, Math.toIntExact((begin.sizeBytes() + RANGE_BYTES - 1) / RANGE_BYTES));
    operation.setStep("comparing with the source", begin.sizeBytes());
    operation.beginAttemptAtOffset(0);
    compareFrom(0, Integer.MAX_VALUE, begin);
    if (!owner.store().get(volume).isLogged()) return verifyPlain(begin);
    for (int pass = 2; pass <= PASSES; pass++)
      for (int from = 0; (from = remaining.nextSetBit(from)) >= 0; )
        from = compareFrom(from, LATER_RANGES, queryHashes(List.of(), Optional.empty()));
    while (!remaining.isEmpty()) compareHotRanges();
    if (!mismatchCollector.isEmpty()) throw mismatchError();
    return verifiedResult();
  }

  // ---- the source

  private SourceHashes queryHashes(List<Long> ranges, Optional<String> moment)
      throws BackstayException, IOException, InterruptedException {
    String storage = owner.store().get(volume).record().orElseThrow().storage();
    ComputeSourceHashes wanted = new ComputeSourceHashes(volume, ranges, moment);
    return switch (owner.context().servers().call(storage, wanted)) {
      case SourceHashes hashes -> hashes;
      case Reply.Refused refused -> throw new BackstayException(refused.error());
      case Reply other ->
          throw new IOException("%s answered with %s".formatted(storage, other.description()));
    };
  }

  // ---- the point

  /** Holds and opens the point for that moment. */
  private PointImage open(SourceHashes moment)
      throws BackstayException, IOException, InterruptedException {
    Optional<Long> gid = owner.store().get(volume).isLogged() ? moment.gid() : Optional.empty();
    if (gid.isPresent()) await(gid.get());
    owner
        .store()
        .updateOrRefuse(
            volume,
            before -> {
              RestorablePoints there = owner.points().restorablePoints(before);
              point =
                  gid.isEmpty()
                      ? there.newest()
                      : there.betweenGids(gid.get(), gid.get()).stream().findFirst();
              // The point may be deleted before it is held. The next attempt picks another point.
              if (point.isEmpty())
                throw new IOException("the point to compare with no longer exists");
              return before
                  .withoutHold(operation.operationId())
                  .withHold(
                      new Hold(
                          operation.operationId(),
                          point.get().gid(),
                          owner
                              .context()
                              .holdClock()
                              .now()
                              .plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING)));
            });
    return owner.points().open(volume, point.orElseThrow().gid());
  }

  private void await(long gid) throws BackstayException, IOException, InterruptedException {
    long began = owner.context().env().nanoTime();
    while (owner.points().restorablePoints(volume).recipe(gid).isEmpty()) {
      operation.throwIfStopped();
      long waited = owner.context().env().nanoTime() - began;
      if (waited > DISORDER.toNanos()) requireNoGap(gid);
      if (waited > TIMEOUT.toNanos())
        throw new IOException(
            "point %d of %s has not arrived yet; to check the log's progress: backstay volume show %s"
                .formatted(gid, volume, volume));
      owner.context().env().sleep(POLL_INTERVAL);
    }
  }

  /** If that cut's diff is here but the point is not restorable, an earlier diff is missing. */
  private void requireNoGap(long gid) throws BackstayException, IOException {
    RestorablePoints here = owner.points().restorablePoints(volume);
    long latest = here.highestGidIncludingDirty().orElse(0);
    boolean isTorn =
        owner
            .diffStores()
            .diffStore(volume)
            .all()
            .lastOfEachSpan()
            .mapToLong(stored -> stored.end().gid())
            .anyMatch(end -> end > latest && end >= gid);
    if (!isTorn || here.has(gid)) return;
    throw ErrorCode.NEVER_RESTORABLE
        .exception(
            "the history of %s on %s has a gap".formatted(volume, owner.context().config().name()))
        .attempted("compare %s with the source".formatted(volume))
        .found("newer changes have arrived, but some after gid %d are missing".formatted(latest))
        .next("backstay backup hash " + volume);
  }

  // ---- the comparison

  /** Compares a batch of remaining ranges, starting at {@code from}. Returns where to resume. */
  private int compareFrom(int from, int ranges, SourceHashes moment)
      throws BackstayException, IOException, InterruptedException {
    ArrayDeque<FutureTask<Comparison>> requests = new ArrayDeque<>();
    int next = from;
    int more = ranges;
    try (PointImage image = open(moment)) {
      try {
        while (true) {
          while (more > 0
              && requests.size() < CONCURRENT_REQUESTS
              && remaining.nextSetBit(next) >= 0) {
            List<Long> some = remainingFrom(next, Math.min(more, ComputeSourceHashes.RANGES_MAX));
            next = Math.toIntExact(some.getLast()) + 1;
            more -= some.size();
            rateLimiter.acquire((long) some.size() * RANGE_BYTES);
            requests.add(begin(image, some, moment));
          }
          if (requests.isEmpty()) return next;
          // If the moment has expired, further replies would only report every range as written.
          if (!compared(image, requests.remove()).moment().equals(moment.moment())) more = 0;
        }
      } finally {
        // Pending requests are still reading the image, so wait for them before closing it.
        for (FutureTask<Comparison> request : requests) awaitQuietly(request);
      }
    }
  }

  private List<Long> remainingFrom(int from, int most) {
    List<Long> some = new ArrayList<>();
    for (int range = remaining.nextSetBit(from);
        range >= 0 && some.size() < most;
        range = remaining.nextSetBit(range + 1)) some.add((long) range);
    return some;
  }

  private FutureTask<Comparison> begin(PointImage image, List<Long> some, SourceHashes moment) {
    FutureTask<Comparison> request =
        new FutureTask<>(
            () -> compare(image, some, queryHashes(some, Optional.of(moment.moment()))));
    owner.context().env().startVirtualThread("compare with the source", request);
    return request;
  }

  private Comparison compared(PointImage image, FutureTask<Comparison> request)
      throws BackstayException, IOException, InterruptedException {
    try {
      return compared(image, request.get());
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case BackstayException refused -> throw refused;
        case IOException failed -> throw failed;
        default -> throw new IllegalStateException(e.getCause());
      }
    }
  }

  private Comparison compared(PointImage image, Comparison compared) throws BackstayException {
    for (long range : compared.ranges()) {
      if (!remaining.get(Math.toIntExact(range))) continue;
      remaining.clear(Math.toIntExact(range));
      comparedBytes += Math.min(RANGE_BYTES, image.sizeBytes() - range * RANGE_BYTES);
    }
    int first = Math.toIntExact(compared.firstHole());
    int end = Math.toIntExact(compared.endOfHoles());
    comparedBytes += (long) remaining.get(first, end).cardinality() * RANGE_BYTES;
    remaining.clear(first, end);
    operation.onDurable(comparedBytes);
    operation.throwIfStopped();
    return compared;
  }

  private static void awaitQuietly(FutureTask<Comparison> request) throws InterruptedException {
    try {
      request.get();
    } catch (ExecutionException e) {
      // Only the first failure is reported; ignore later ones.
    }
  }

  /** Compares the ranges that clients keep writing to. */
  private void compareHotRanges() throws BackstayException, IOException, InterruptedException {
    List<Long> some = remainingFrom(0, HOT_RANGES);
    SourceHashes exact = queryHashes(some, Optional.empty());
    try (PointImage image = open(exact)) {
      compared(image, compare(image, some, exact));
    }
  }

  /**
   * The result of one request.
   *
   * @param ranges the ranges that had no new writes and were compared
   * @param firstHole ranges from here to {@code endOfHoles} are holes on both sides
   * @param moment the source's current moment
   */
  private record Comparison(List<Long> ranges, long firstHole, long endOfHoles, String moment) {}

  private Comparison compare(PointImage image, List<Long> ranges, SourceHashes source)
      throws BackstayException, IOException, InterruptedException {
    List<Long> compared = new ArrayList<>();
    for (int i = 0; i < ranges.size(); i++) {
      SourceHashes.HashedRange hashed = source.ranges().get(i);
      long offset = ranges.get(i) * RANGE_BYTES;
      // If the volume has grown since the point, the source's range is longer than the image's.
      boolean grew =
          source.sizeBytes() != image.sizeBytes() && offset + RANGE_BYTES > image.sizeBytes();
      if (hashed.written() || grew) continue;
      compare(offset, image.read(offset, owner.context().bufferPool().acquire()), hashed);
      compared.add(ranges.get(i));
    }
    long next = ranges.getLast() + 1;
    long zeroes = Math.min(source.zeroesUpTo(), image.sizeBytes());
    long end = zeroes > next * RANGE_BYTES ? image.nextDataOffset(next * RANGE_BYTES, zeroes) : 0;
    return new Comparison(compared, next, Math.max(next, end / RANGE_BYTES), source.moment());
  }

  private void compare(long offset, ImageRange local, SourceHashes.HashedRange source) {
    switch (local) {
      case ImageRange.Zeroes zeroes ->
          mismatchCollector.compareZeroes(offset, (int) zeroes.lengthBytes(), source);
      case ImageRange.Chunk data -> {
        try (var payload = data.payload()) {
          mismatchCollector.compare(
              offset, RangeHash.rebuildRangeData(data.chunk(), payload.bytes()), source);
        }
      }
      case ImageRange.Unchanged unchanged ->
          throw new IllegalStateException("unexpected range in a stored image: " + unchanged);
    }
  }

  // ---- results

  private SourceVerified verifiedResult() {
    return result(Optional.empty());
  }

  private SourceVerified result(Optional<String> unproven) {
    return new SourceVerified(
        point.orElseThrow().gid(),
        unproven.isEmpty(),
        comparedBytes - mismatchCollector.bytes(),
        point.get().time(),
        unproven,
        operation.elapsedSeconds());
  }

  private SourceVerified verifyPlain(SourceHashes begin) throws BackstayException {
    boolean isOfPoint = begin.gid().equals(point.map(Point::gid));
    if (isOfPoint && !mismatchCollector.isEmpty()) throw mismatchError();
    if (!remaining.isEmpty())
      return result(Optional.of("the source may have been modified during the comparison"));
    if (mismatchCollector.isEmpty()) return verifiedResult();
    return result(
        Optional.of(
            "%s; the source may have been modified since the newest point"
                .formatted(mismatchCollector)));
  }

  private BackstayException mismatchError() {
    return ErrorCode.VERIFICATION_FAILED
        .exception("the archive's copy of %s differs from the source".formatted(volume))
        .attempted(
            "compare %d bytes of point %d with the source"
                .formatted(comparedBytes, point.orElseThrow().gid()))
        .found(mismatchCollector.toString())
        .next("backstay backup hash " + volume);
  }
}
