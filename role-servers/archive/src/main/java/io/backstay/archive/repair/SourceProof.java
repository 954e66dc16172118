package io.backstay.archive.repair;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.CorruptImageException;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.Hold;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VerifySource;
import io.backstay.model.WorkResult.SourceVerified;
import io.backstay.transfer.Pace;
import io.backstay.transfer.Range;
import io.backstay.transfer.RangeHash;
import io.backstay.volume.RunningOperation;
import io.backstay.wire.HashSource;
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
 * Compares a point with the source, range by range, while clients write (rule P13):
 *
 * <pre>
 *   archive                                   source
 *   ask for a moment ---------------------->  a cut; from now on, it tracks written ranges
 *   wait for that point, hold it
 *   ask for hashes of all ranges ---------->  current hashes, and what was written since the cut
 *   compare ranges that were not written
 *   the others again, at later cuts; after {@link #LOOKS} of them:
 *   ask for a moment and hashes ----------->  a cut; no newer log is applied until they are read
 * </pre>
 *
 * <p>If a hole follows the requested ranges, the reply also says where that hole ends. Ranges that
 * are holes on both sides are not requested (rule G8).
 *
 * <p>The source of a plain volume has no cuts. It is compared with the newest point; if the source
 * has changed since that backup, nothing is proven.
 */
final class SourceProof {
  private static final int RANGE_BYTES = ImageChunk.RANGE_BYTES;
  private static final int LOOKS = 3;

  /** Ranges compared per follow-up cut. Kept small so that few of them change in the meantime. */
  private static final int LATER_RANGES = 1024;

  /** Number of ranges read at a time while the source has stopped applying its log. */
  private static final int STILL_RANGES = 8;

  /** Number of requests in flight, to keep both sides reading. */
  private static final int QUESTIONS = 3;

  private static final Duration LOOK = Duration.ofMillis(100);
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  /** How long to wait before reporting a gap: diffs from two proxies may arrive out of order. */
  private static final Duration DISORDER = Duration.ofSeconds(10);

  private final SourceProofWork at;
  private final RunningOperation operation;
  private final String volume;
  private final Pace pace;
  private final Differences differences = new Differences();

  /** Ranges that have not been compared yet. */
  private final BitSet left = new BitSet();

  private long comparedBytes;
  private Optional<Point> point = Optional.empty();

  SourceProof(SourceProofWork at, RunningOperation operation, VerifySource work) {
    this.at = at;
    this.operation = operation;
    this.volume = operation.volume();
    this.pace = new Pace(at.parts().time(), work.bytesPerSecondMax());
  }

  SourceVerified prove() throws RefusedException, IOException, InterruptedException {
    try {
      return compared();
    } catch (CorruptImageException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the archive's copy is damaged")
              .attempted("compare %s with the source".formatted(volume))
              .found(e.getMessage())
              .next("run 'backstay status' to see the repair command"));
    }
  }

  private SourceVerified compared() throws RefusedException, IOException, InterruptedException {
    SourceHashes begin = ask(List.of(), Optional.empty());
    left.set(0, Math.toIntExact((begin.sizeBytes() + RANGE_BYTES - 1) / RANGE_BYTES));
    operation.step("comparing with the source", begin.sizeBytes());
    operation.beginAt(0);
    compareFrom(0, Integer.MAX_VALUE, begin);
    if (!at.store().get(volume).isLogged()) return ofPlain(begin);
    for (int look = 2; look <= LOOKS; look++)
      for (int from = 0; (from = left.nextSetBit(from)) >= 0; )
        from = compareFrom(from, LATER_RANGES, ask(List.of(), Optional.empty()));
    while (!left.isEmpty()) compareStill();
    if (!differences.isEmpty()) throw different();
    return proven();
  }

  // ---- the source

  private SourceHashes ask(List<Long> ranges, Optional<String> moment)
      throws RefusedException, IOException, InterruptedException {
    String storage = at.store().get(volume).record().orElseThrow().storage();
    HashSource wanted = new HashSource(volume, ranges, moment);
    return switch (at.parts().servers().call(storage, wanted)) {
      case SourceHashes hashes -> hashes;
      case Reply.Refused refused -> throw new RefusedException(refused.refusal());
      case Reply other ->
          throw new IOException("%s answered with %s".formatted(storage, other.words()));
    };
  }

  // ---- the point

  /** Holds and opens the point for that moment (rule X10). */
  private PointImage open(SourceHashes moment)
      throws RefusedException, IOException, InterruptedException {
    Optional<Long> gid = at.store().get(volume).isLogged() ? moment.gid() : Optional.empty();
    if (gid.isPresent()) await(gid.get());
    at.store()
        .change(
            volume,
            before -> {
              RestorablePoints there = at.points().of(before);
              point =
                  gid.isEmpty()
                      ? there.newest()
                      : there.between(gid.get(), gid.get()).stream().findFirst();
              // The point may be deleted before it is held. The next attempt picks another point.
              if (point.isEmpty())
                throw new IOException("the point to compare with no longer exists");
              return before
                  .release(operation.operation())
                  .hold(
                      new Hold(
                          operation.operation(),
                          point.get().gid(),
                          at.parts().holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING)));
            });
    return at.points().open(volume, point.orElseThrow().gid());
  }

  private void await(long gid) throws RefusedException, IOException, InterruptedException {
    long began = at.parts().time().nanos();
    while (at.points().of(volume).recipe(gid).isEmpty()) {
      operation.checkpoint();
      long waited = at.parts().time().nanos() - began;
      if (waited > DISORDER.toNanos()) requireNoGap(gid);
      if (waited > PATIENCE.toNanos())
        throw new IOException(
            "point %d of %s has not arrived yet; to check the log's progress: backstay volume show %s"
                .formatted(gid, volume, volume));
      at.parts().time().sleep(LOOK);
    }
  }

  /** If that cut's diff is here but the point is not restorable, an earlier diff is missing. */
  private void requireNoGap(long gid) throws RefusedException, IOException {
    RestorablePoints here = at.points().of(volume);
    long latest = here.latestGid().orElse(0);
    boolean isTorn =
        at.histories()
            .of(volume)
            .all()
            .lasts()
            .mapToLong(kept -> kept.end().gid())
            .anyMatch(end -> end > latest && end >= gid);
    if (!isTorn || here.has(gid)) return;
    throw new RefusedException(
        Refusal.of(
                RefusalCode.NEVER_RESTORABLE,
                "the history of %s on %s has a gap".formatted(volume, at.parts().config().name()))
            .attempted("compare %s with the source".formatted(volume))
            .found(
                "newer changes have arrived, but some after gid %d are missing".formatted(latest))
            .next("backstay backup hash " + volume));
  }

  // ---- the comparison

  /** Compares a batch of remaining ranges, starting at {@code from}. Returns where to resume. */
  private int compareFrom(int from, int ranges, SourceHashes moment)
      throws RefusedException, IOException, InterruptedException {
    ArrayDeque<FutureTask<Compared>> questions = new ArrayDeque<>();
    int next = from;
    int more = ranges;
    try (PointImage image = open(moment)) {
      try {
        while (true) {
          while (more > 0 && questions.size() < QUESTIONS && left.nextSetBit(next) >= 0) {
            List<Long> some = leftFrom(next, Math.min(more, HashSource.RANGES_MAX));
            next = Math.toIntExact(some.getLast()) + 1;
            more -= some.size();
            pace.await((long) some.size() * RANGE_BYTES);
            questions.add(begin(image, some, moment));
          }
          if (questions.isEmpty()) return next;
          // If the moment has expired, further replies would only report every range as written.
          if (!compared(image, questions.remove()).moment().equals(moment.moment())) more = 0;
        }
      } finally {
        // Pending requests are still reading the image, so wait for them before closing it.
        for (FutureTask<Compared> question : questions) awaitOver(question);
      }
    }
  }

  private List<Long> leftFrom(int from, int most) {
    List<Long> some = new ArrayList<>();
    for (int range = left.nextSetBit(from);
        range >= 0 && some.size() < most;
        range = left.nextSetBit(range + 1)) some.add((long) range);
    return some;
  }

  private FutureTask<Compared> begin(PointImage image, List<Long> some, SourceHashes moment) {
    FutureTask<Compared> question =
        new FutureTask<>(() -> compare(image, some, ask(some, Optional.of(moment.moment()))));
    at.parts().time().fork("compare with the source", question);
    return question;
  }

  private Compared compared(PointImage image, FutureTask<Compared> question)
      throws RefusedException, IOException, InterruptedException {
    try {
      return compared(image, question.get());
    } catch (ExecutionException e) {
      switch (e.getCause()) {
        case RefusedException refused -> throw refused;
        case IOException failed -> throw failed;
        default -> throw new IllegalStateException(e.getCause());
      }
    }
  }

  private Compared compared(PointImage image, Compared compared) throws RefusedException {
    for (long range : compared.ranges()) {
      if (!left.get(Math.toIntExact(range))) continue;
      left.clear(Math.toIntExact(range));
      comparedBytes += Math.min(RANGE_BYTES, image.sizeBytes() - range * RANGE_BYTES);
    }
    int first = Math.toIntExact(compared.firstHole());
    int end = Math.toIntExact(compared.endOfHoles());
    comparedBytes += (long) left.get(first, end).cardinality() * RANGE_BYTES;
    left.clear(first, end);
    operation.durable(comparedBytes);
    operation.checkpoint();
    return compared;
  }

  private static void awaitOver(FutureTask<Compared> question) throws InterruptedException {
    try {
      question.get();
    } catch (ExecutionException e) {
      // Only the first failure is reported; ignore later ones.
    }
  }

  /** Compares the ranges that clients keep writing to. */
  private void compareStill() throws RefusedException, IOException, InterruptedException {
    List<Long> some = leftFrom(0, STILL_RANGES);
    SourceHashes exact = ask(some, Optional.empty());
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
  private record Compared(List<Long> ranges, long firstHole, long endOfHoles, String moment) {}

  private Compared compare(PointImage image, List<Long> ranges, SourceHashes source)
      throws RefusedException, IOException, InterruptedException {
    List<Long> compared = new ArrayList<>();
    for (int i = 0; i < ranges.size(); i++) {
      SourceHashes.Hashed hashed = source.ranges().get(i);
      long offset = ranges.get(i) * RANGE_BYTES;
      // If the volume has grown since the point, the source's range is longer than the image's.
      boolean grew =
          source.sizeBytes() != image.sizeBytes() && offset + RANGE_BYTES > image.sizeBytes();
      if (hashed.written() || grew) continue;
      compare(offset, image.read(offset, at.parts().pool().take()), hashed);
      compared.add(ranges.get(i));
    }
    long next = ranges.getLast() + 1;
    long zeroes = Math.min(source.zeroesUpTo(), image.sizeBytes());
    long end = zeroes > next * RANGE_BYTES ? image.nextData(next * RANGE_BYTES, zeroes) : 0;
    return new Compared(compared, next, Math.max(next, end / RANGE_BYTES), source.moment());
  }

  private void compare(long offset, Range mine, SourceHashes.Hashed source) {
    switch (mine) {
      case Range.Zeroes zeroes ->
          differences.compareZeroes(offset, (int) zeroes.lengthBytes(), source);
      case Range.Chunk data -> {
        try (var payload = data.payload()) {
          differences.compare(offset, RangeHash.whole(data.chunk(), payload.bytes()), source);
        }
      }
      case Range.Kept kept ->
          throw new IllegalStateException("unexpected range in a stored image: " + kept);
    }
  }

  // ---- results

  private SourceVerified proven() {
    return result(Optional.empty());
  }

  private SourceVerified result(Optional<String> unproven) {
    return new SourceVerified(
        point.orElseThrow().gid(),
        unproven.isEmpty(),
        comparedBytes - differences.bytes(),
        point.get().time(),
        unproven,
        operation.seconds());
  }

  private SourceVerified ofPlain(SourceHashes begin) throws RefusedException {
    boolean isOfPoint = begin.gid().equals(point.map(Point::gid));
    if (isOfPoint && !differences.isEmpty()) throw different();
    if (!left.isEmpty())
      return result(Optional.of("the source may have been modified during the comparison"));
    if (differences.isEmpty()) return proven();
    return result(
        Optional.of(
            "%s; the source may have been modified since the newest point".formatted(differences)));
  }

  private RefusedException different() {
    return new RefusedException(
        Refusal.of(
                RefusalCode.VERIFICATION_FAILED,
                "the archive's copy of %s differs from the source".formatted(volume))
            .attempted(
                "compare %d bytes of point %d with the source"
                    .formatted(comparedBytes, point.orElseThrow().gid()))
            .found(differences.toString())
            .next("backstay backup hash " + volume));
  }
}
