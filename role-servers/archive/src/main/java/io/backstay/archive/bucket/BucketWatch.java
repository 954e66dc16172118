package io.backstay.archive.bucket;

import io.backstay.archive.points.ArchiveParts;
import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.ObjectLocks;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceMemory;
import io.backstay.bucket.PointIndex;
import io.backstay.model.BucketSettings;
import io.backstay.model.Names;
import io.backstay.model.PointBuilder;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Delays;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.transfer.Transfer;
import io.backstay.wire.BucketFacts;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks one bucket every day (rule Q11): lists it, reads a sample, extends the locks, and keeps
 * the recovery kit in it up to date. Like the scrub, this runs in the archive and needs no
 * workflow, so locks do not run out while Temporal is down. It never deletes a point.
 */
final class BucketWatch {
  private static final Logger LOG = LoggerFactory.getLogger(BucketWatch.class);
  private static final Duration LOOK_EVERY = Duration.ofMinutes(5);

  /** Each check lists the whole bucket, so a failure that needs an operator is retried rarely. */
  private static final Duration LASTING_RETRY_MAX = Duration.ofHours(1);

  private static final Duration RETRY_MIN = Duration.ofSeconds(10);

  /** One percent of the pieces in each month. */
  private static final double DAILY_SAMPLE = 0.01 / 30;

  /**
   * Tells a retried upload from tampering. A second version of an object counts as a retry if it
   * has the same size and arrived within this time.
   */
  private static final Duration RETRIES_MAX = Duration.ofHours(1);

  private final AttachedBucket attached;
  private final ArchiveParts at;
  private final PieceMemory memory;
  private final Time time;
  private final PeriodicTask task;
  private Duration retryDelay = RETRY_MIN;
  private final Instant since;
  private final AtomicLong requested = new AtomicLong();
  private volatile long served;

  private volatile Optional<Refusal> trouble = Optional.empty();
  private volatile boolean isStopped;

  BucketWatch(AttachedBucket attached, ArchiveParts at, PieceMemory memory) {
    this.attached = attached;
    this.at = at;
    this.memory = memory;
    this.time = at.parts().time();
    this.task =
        new PeriodicTask(
                time,
                "check the bucket " + attached.settings().name(),
                () -> trouble.isPresent() ? retryDelay : LOOK_EVERY,
                this::checkIfDue)
            .longRunning();
    this.since = time.now();
  }

  AttachedBucket attached() {
    return attached;
  }

  void start() {
    task.wake();
    task.startOnPlatformThread();
  }

  void checkNow() {
    requested.incrementAndGet();
    task.wake();
  }

  void stop() {
    isStopped = true;
    task.stop();
  }

  private void checkIfDue() throws InterruptedException {
    long request = requested.get();
    if (request > served || isDue()) {
      boolean hadFailed = trouble.isPresent();
      trouble = tryToCheck();
      retryDelay = hadFailed ? Delays.longer(retryDelay, retryDelayMax()) : RETRY_MIN;
      // An operator asks for a check after a repair, so it also ends the reports of failed uploads.
      if (trouble.isEmpty() && request > served)
        ownSeries(_ -> true).forEach(one -> one.trouble = Optional.empty());
      served = request;
    }
  }

  private Duration retryDelayMax() {
    return trouble.filter(why -> why.code() == RefusalCode.NOT_AUTHORISED).isPresent()
        ? LASTING_RETRY_MAX
        : LOOK_EVERY;
  }

  /** After a failure, the bucket is tried again at each look, so that the finding ends soon. */
  private boolean isDue() {
    return trouble.isPresent()
        || attached
            .lastCheck()
            .map(last ->
                Duration.between(last.time(), time.now()).abs().compareTo(BucketFacts.CHECK_EVERY)
                    >= 0)
            .orElse(true);
  }

  private Optional<Refusal> tryToCheck() throws InterruptedException {
    Refusal refusal;
    try {
      check();
      return Optional.empty();
    } catch (BucketException e) {
      refusal = e.refusal();
    } catch (RefusedException e) {
      refusal = e.refusal();
    } catch (IOException | RuntimeException e) {
      refusal = Refusal.of(RefusalCode.SERVER_FAILED, "the check failed").found(e.toString());
    }
    if (!isStopped && trouble.isEmpty())
      LOG.warn("cannot check {}: {}", attached.settings(), refusal);
    return Optional.of(refusal);
  }

  private void check() throws RefusedException, IOException, InterruptedException {
    Instant begun = time.now();
    CatalogView catalog = at.parts().servers().catalog();
    attached.identify();
    if (attached.isWritable()) maintain();
    Set<String> pseudonyms =
        catalog.volumes().keySet().stream()
            .map(attached.bucket().key()::pseudonym)
            .collect(Collectors.toSet());
    Totals totals = new Totals(attached.groupCopies().prefixes(), pseudonyms);
    attached.bucket().store().list("", totals);
    Map<String, Instant> volumes = new TreeMap<>();
    for (ProtectionRecord record : catalog.volumes().values()) {
      Instant uploaded = totals.uploaded.get(attached.bucket().key().pseudonym(record.volume()));
      if (uploaded == null) continue;
      (mayBeFetched(record) ? newestPoint(record) : Optional.of(uploaded))
          .ifPresent(newest -> volumes.put(record.volume(), newest));
    }
    var rules = attached.bucket().store().harmfulRules();
    attached.checked(
        new BucketFacts.Check(
            begun,
            totals.bytes,
            totals.groupBytes,
            totals.seriesBytes,
            totals.hidden,
            totals.cold,
            rules),
        volumes);
  }

  /**
   * Whether a recovery may have to choose a bucket for the volume. Only then is it worth reading
   * all its records; otherwise, the time of the last upload stands in for that of the newest point.
   */
  private boolean mayBeFetched(ProtectionRecord record) throws IOException {
    return (!attached.isWritable() || record.copies().contains(at.parts().config().name()))
        && at.points().of(at.store().get(record.volume())).newest().isEmpty();
  }

  private Optional<Instant> newestPoint(ProtectionRecord record)
      throws RefusedException, IOException, InterruptedException {
    return attached.points(record).reversed().stream()
        .findFirst()
        .map(newest -> newest.first().point().time());
  }

  /** If one lock cannot be extended, the others still are, and the error is thrown afterwards. */
  private void maintain() throws RefusedException, IOException, InterruptedException {
    ObjectLocks locks = attached.beginWriting();
    List<Step> steps = new ArrayList<>();
    steps.add(() -> {
      attached.updateGroupCopies(locks).tidy(attached.bucket());
      attached.updateGroupCopies(locks);
    });
    volumes().forEach(record -> steps.add(() -> maintain(record, locks)));
    steps.add(() -> attached.bucket().deleteAll(Bucket.PROBES));
    List<BucketException> failures = new ArrayList<>();
    for (Step step : steps)
      try {
        step.run();
      } catch (BucketException e) {
        if (e.isTemporary()) throw e;
        failures.add(e);
      }
    if (!failures.isEmpty()) throw failures.getFirst();
  }

  private interface Step {
    void run() throws RefusedException, IOException, InterruptedException;
  }

  private void maintain(ProtectionRecord record, ObjectLocks locks)
      throws RefusedException, IOException, InterruptedException {
    Optional<Series> series = attached.find(record);
    // A series that is being uploaded waits for the next check. The upload extends its locks.
    Optional<Series.Open> opened = series.isPresent() ? series.get().tryToOpen() : Optional.empty();
    if (opened.isEmpty()) return;
    try (Series.Open open = opened.get()) {
      var objects = new SeriesObjects(open, attached.bucket(), locks, memory, stoppable());
      objects.inspect(sample());
      if (isCurrent(record, open.series().state()))
        objects.renewLocks(
            new SeriesRetention(open.uploads(), open.series().state(), time.now()).wanted());
      objects.deleteDiscarded();
    }
  }

  /** Extra checks and retries read less, so that they do not add to the month's downloads. */
  private double sample() {
    if (trouble.isPresent()) return 0;
    double days =
        attached
            .lastCheck()
            .map(last ->
                Duration.between(last.time(), time.now()).toSeconds()
                    / (double) BucketFacts.CHECK_EVERY.toSeconds())
            .orElse(1.0);
    return DAILY_SAMPLE * Math.clamp(days, 0, 1);
  }

  /**
   * A former primary archive stops extending its locks once its last upload is as old as a lock.
   * Otherwise, nobody could ever delete its series.
   */
  private boolean isCurrent(ProtectionRecord record, SeriesState state) {
    Instant recent = time.now().minus(attached.settings().lock());
    return record.primary().equals(at.parts().config().name())
        || state.uploaded().filter(recent::isBefore).isPresent();
  }

  private Transfer stoppable() {
    return new Transfer() {
      @Override
      public void moved(long upTo, long bytes) {}

      @Override
      public void durable(long upTo) {}

      @Override
      public void checkpoint() throws RefusedException {
        if (isStopped) throw new RefusedException(RefusalCode.CANCELLED, "the archive is stopping");
      }
    };
  }

  /** Adds up a listing of the whole bucket, without holding it in memory. */
  private final class Totals implements ObjectStore.Visitor {
    private final List<String> groupPrefixes;
    private final Set<String> volumes;
    private final Set<String> ownSeries =
        ownSeries(_ -> true).map(one -> one.name().id()).collect(Collectors.toSet());

    /** When the store received each volume's most recent point record, by volume pseudonym. */
    private final Map<String, Instant> uploaded = new HashMap<>();

    private Optional<ObjectStore.Entry> previous = Optional.empty();
    private long bytes;
    private long groupBytes;
    private long seriesBytes;
    private long hidden;
    private long cold;

    Totals(List<String> groupPrefixes, Set<String> volumes) {
      this.volumes = volumes;
      this.groupPrefixes = groupPrefixes;
    }

    @Override
    public void visit(ObjectStore.Entry entry) {
      ObjectRef object = entry.object();
      bytes += object.bytes();
      if (groupPrefixes.stream().anyMatch(object.name()::startsWith)
          || object.name().startsWith(Bucket.MARKER)
          || object.name().startsWith(Bucket.PROBES)) groupBytes += object.bytes();
      String[] parts = object.name().split("/");
      if (parts.length > 3 && ownSeries.contains(parts[2])) seriesBytes += object.bytes();
      if (entry.kind() == ObjectStore.Kind.COLD) cold++;
      PointIndex.volumeOf(entry)
          .filter(volumes::contains)
          .ifPresent(volume ->
              uploaded.merge(volume, entry.received(), BinaryOperator.maxBy(Instant::compareTo)));
      Optional<ObjectStore.Entry> cover =
          entry.kind() == ObjectStore.Kind.DELETE_MARKER
              ? Optional.of(entry)
              : previous.filter(newer -> overwrites(newer, entry));
      if (cover.filter(one -> one.received().isAfter(attached.acknowledged())).isPresent())
        hidden++;
      if (entry.kind() != ObjectStore.Kind.DELETE_MARKER) previous = Optional.of(entry);
    }

    private static boolean overwrites(ObjectStore.Entry newer, ObjectStore.Entry older) {
      return newer.object().name().equals(older.object().name())
          && (newer.object().bytes() != older.object().bytes()
              || newer.received().isAfter(older.received().plus(RETRIES_MAX)));
    }
  }

  /**
   * @param which selects the volumes to report
   */
  BucketFacts facts(Predicate<String> which) {
    // Read first, so that a finished check is never reported with the previous outcome.
    boolean isChecking = requested.get() > served;

    BucketSettings settings = attached.settings();
    List<BucketFacts.Copy> copies = ownSeries(which).map(this::facts).toList();
    Map<String, Instant> volumes = new TreeMap<>(attached.volumes());
    volumes.keySet().removeIf(which.negate());
    return new BucketFacts(
        settings.name(),
        settings.address().toString(),
        settings.lock().toSeconds(),
        attached.isWritable(),
        since,
        isChecking,
        trouble,
        attached.lastCheck(),
        attached.usage(),
        copies,
        volumes);
  }

  private Stream<Series> ownSeries(Predicate<String> which) {
    return volumes()
        .filter(record -> which.test(record.volume()))
        .flatMap(record -> attached.find(record).stream());
  }

  /** The volumes of this archive, without the cleared and quarantined ones. */
  private Stream<ProtectionRecord> volumes() {
    return at.store().all().stream()
        .filter(one -> !Names.isSetAside(one.volume()))
        .flatMap(one -> one.record().stream());
  }

  private BucketFacts.Copy facts(Series series) {
    Series.Summary summary = series.summary();
    SeriesState state = series.state();
    return new BucketFacts.Copy(
        state.volume(),
        summary.points(),
        summary
            .newest()
            .map(one ->
                PointBuilder.builder(one)
                    .lockedUntil(attached.protectedUntil(one.lockedUntil()))
                    .build()),
        summary.neededBytes(),
        summary.expiredBytes(),
        summary.damage(),
        state.uploaded(),
        state.verified(),
        series.trouble,
        state.policies().facts(state.policy(), time.now()));
  }
}
