package io.backstay.archive.bucket;

import io.backstay.archive.points.ArchiveContext;
import io.backstay.archive.points.DiffStoreRegistry.StillOpeningException;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.ObjectLockPolicy;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PieceBufferPool;
import io.backstay.bucket.PointIndex;
import io.backstay.model.BackstayException;
import io.backstay.model.BucketSettings;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.PointBuilder;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.PeriodicTask;
import io.backstay.transfer.TransferListener;
import io.backstay.wire.BucketInfo;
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
 * Checks one bucket every day: lists it, reads a sample, extends the locks, and keeps the recovery
 * kit in it up to date. Like the scrub, this runs in the archive and needs no workflow, so locks do
 * not run out while Temporal is down. It never deletes a point.
 */
final class BucketMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(BucketMonitor.class);
  private static final Duration POLL_INTERVAL = Duration.ofMinutes(5);

  /** Each check lists the whole bucket, so a failure that needs an operator is retried rarely. */
  private static final Duration PERSISTENT_RETRY_MAX = Duration.ofHours(1);

  private static final Duration RETRY_MIN = Duration.ofSeconds(10);

  /** One percent of the pieces in each month. */
  private static final double DAILY_SAMPLE = 0.01 / 30;

  /**
   * Tells a retried upload from tampering. A second version of an object counts as a retry if it
   * has the same size and arrived within this time.
   */
  private static final Duration RETRIES_MAX = Duration.ofHours(1);

  private final AttachedBucket attached;
  private final ArchiveContext archive;
  private final PieceBufferPool memory;
  private final Env env;
  private final PeriodicTask task;
  private Duration retryDelay = RETRY_MIN;
  private final Instant since;
  private final AtomicLong requested = new AtomicLong();
  private volatile long served;

  private volatile Optional<ErrorInfo> error = Optional.empty();
  private volatile boolean isStopped;

  BucketMonitor(AttachedBucket attached, ArchiveContext archive, PieceBufferPool memory) {
    this.attached = attached;
    this.archive = archive;
    this.memory = memory;
    this.env = archive.context().env();
    this.task =
        new PeriodicTask(
                env,
                "check the bucket " + attached.settings().name(),
                () -> error.isPresent() ? retryDelay : POLL_INTERVAL,
                this::checkIfDue)
            .withoutHangDetection();
    this.since = env.now();
  }

  AttachedBucket attached() {
    return attached;
  }

  void start() {
    task.wake();
    task.startOnPlatformThread();
  }

  void requestCheck() {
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
      boolean hadFailed = error.isPresent();
      error = tryToCheck();
      retryDelay =
          hadFailed ? ExponentialBackoff.nextDelay(retryDelay, retryDelayMax()) : RETRY_MIN;
      // An operator asks for a check after a repair, so it also ends the reports of failed uploads.
      if (error.isEmpty() && request > served)
        ownSeries(_ -> true).forEach(store -> store.error = Optional.empty());
      served = request;
    }
  }

  private Duration retryDelayMax() {
    return error.filter(reason -> reason.code() == ErrorCode.NOT_AUTHORISED).isPresent()
        ? PERSISTENT_RETRY_MAX
        : POLL_INTERVAL;
  }

  /** After a failure, the bucket is tried again at each look, so that the finding ends soon. */
  private boolean isDue() {
    return error.isPresent()
        || attached
            .lastCheck()
            .map(last ->
                Duration.between(last.time(), env.now()).abs().compareTo(BucketInfo.CHECK_INTERVAL)
                    >= 0)
            .orElse(true);
  }

  private Optional<ErrorInfo> tryToCheck() throws InterruptedException {
    ErrorInfo failure;
    try {
      check();
      return Optional.empty();
    } catch (BucketException e) {
      failure = e.error();
    } catch (BackstayException e) {
      failure = e.error();
    } catch (IOException | RuntimeException e) {
      failure = ErrorInfo.of(ErrorCode.SERVER_FAILED, "the check failed").found(e.toString());
    }
    if (!isStopped && error.isEmpty())
      LOG.warn("cannot check {}: {}", attached.settings(), failure);
    return Optional.of(failure);
  }

  private void check() throws BackstayException, IOException, InterruptedException {
    Instant begun = env.now();
    CatalogView catalog = archive.context().servers().fetchCatalog();
    attached.verifyMarker();
    if (attached.isWritable()) maintain();
    Set<String> pseudonyms =
        catalog.volumes().keySet().stream()
            .map(attached.bucket().key()::pseudonymizeName)
            .collect(Collectors.toSet());
    ListingTotals totals = new ListingTotals(attached.groupCopies().prefixes(), pseudonyms);
    attached.bucket().objectStore().list("", totals);
    Map<String, Instant> volumes = new TreeMap<>();
    for (VolumeRecord record : catalog.volumes().values()) {
      Instant uploaded =
          totals.uploaded.get(attached.bucket().key().pseudonymizeName(record.volume()));
      if (uploaded == null) continue;
      (mayBeFetched(record) ? newestPoint(record) : Optional.of(uploaded))
          .ifPresent(newest -> volumes.put(record.volume(), newest));
    }
    var rules = attached.bucket().objectStore().findHarmfulLifecycleRules();
    attached.recordCheck(
        new BucketInfo.ContentCheckResult(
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
  private boolean mayBeFetched(VolumeRecord record) throws IOException {
    try {
      return (!attached.isWritable()
              || record.allArchives().contains(archive.context().config().name()))
          && archive
              .points()
              .restorablePoints(archive.store().get(record.volume()))
              .newest()
              .isEmpty();
    } catch (StillOpeningException e) {
      return false; // The archive has its own history of the volume.
    }
  }

  private Optional<Instant> newestPoint(VolumeRecord record)
      throws BackstayException, IOException, InterruptedException {
    return attached.points(record).reversed().stream()
        .findFirst()
        .map(newest -> newest.first().point().time());
  }

  /** If one lock cannot be extended, the others still are, and the error is thrown afterwards. */
  private void maintain() throws BackstayException, IOException, InterruptedException {
    ObjectLockPolicy locks = attached.beginWriting();
    List<MaintenanceAction> steps = new ArrayList<>();
    steps.add(() -> {
      attached.uploadKitAndCatalog(locks).verifyAndDeleteOldCopies(attached.bucket());
      attached.uploadKitAndCatalog(locks);
    });
    volumes().forEach(record -> steps.add(() -> maintain(record, locks)));
    steps.add(() -> attached.bucket().tryDeleteAllVersions(EncryptedBucket.PROBES));
    List<BucketException> failures = new ArrayList<>();
    for (MaintenanceAction maintenanceAction : steps)
      try {
        maintenanceAction.run();
      } catch (BucketException e) {
        if (e.isTemporary()) throw e;
        failures.add(e);
      }
    if (!failures.isEmpty()) throw failures.getFirst();
  }

  private interface MaintenanceAction {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  private void maintain(VolumeRecord record, ObjectLockPolicy locks)
      throws BackstayException, IOException, InterruptedException {
    Optional<SeriesMetadataStore> series = attached.findSeries(record);
    // A series that is being uploaded waits for the next check. The upload extends its locks.
    Optional<SeriesMetadataStore.Writer> opened =
        series.isPresent() ? series.get().tryOpenWriter() : Optional.empty();
    if (opened.isEmpty()) return;
    try (SeriesMetadataStore.Writer writer = opened.get()) {
      var objects =
          new SeriesObjectMaintainer(writer, attached.bucket(), locks, memory, stoppableTransfer());
      objects.inspect(sampleFraction());
      if (isCurrent(record, writer.series().state()))
        objects.renewLocks(writer.retention(env.now()).retainedIds());
      objects.deleteDiscarded();
    }
  }

  /** Extra checks and retries read less, so that they do not add to the month's downloads. */
  private double sampleFraction() {
    if (error.isPresent()) return 0;
    double days =
        attached
            .lastCheck()
            .map(last ->
                Duration.between(last.time(), env.now()).toSeconds()
                    / (double) BucketInfo.CHECK_INTERVAL.toSeconds())
            .orElse(1.0);
    return DAILY_SAMPLE * Math.clamp(days, 0, 1);
  }

  /**
   * A former primary archive stops extending its locks once its last upload is as old as a lock.
   * Otherwise, nobody could ever delete its series.
   */
  private boolean isCurrent(VolumeRecord record, SeriesState state) {
    Instant recent = env.now().minus(attached.settings().lock());
    return record.primary().equals(archive.context().config().name())
        || state.uploaded().filter(recent::isBefore).isPresent();
  }

  private TransferListener stoppableTransfer() {
    return new TransferListener() {
      @Override
      public void onTransferred(long upTo, long bytes) {}

      @Override
      public void onDurable(long upTo) {}

      @Override
      public void throwIfStopped() throws BackstayException {
        if (isStopped) throw ErrorCode.CANCELLED.exception("the archive is stopping");
      }
    };
  }

  /** Adds up a listing of the whole bucket, without holding it in memory. */
  private final class ListingTotals implements ObjectStore.Visitor {
    private final List<String> groupPrefixes;
    private final Set<String> volumes;
    private final Set<String> ownSeries =
        ownSeries(_ -> true).map(store -> store.name().id()).collect(Collectors.toSet());

    /** When the store received each volume's most recent point record, by volume pseudonym. */
    private final Map<String, Instant> uploaded = new HashMap<>();

    private Optional<ObjectStore.Entry> previous = Optional.empty();
    private long bytes;
    private long groupBytes;
    private long seriesBytes;
    private long hidden;
    private long cold;

    ListingTotals(List<String> groupPrefixes, Set<String> volumes) {
      this.volumes = volumes;
      this.groupPrefixes = groupPrefixes;
    }

    @Override
    public void visit(ObjectStore.Entry entry) {
      ObjectRef object = entry.object();
      bytes += object.bytes();
      if (groupPrefixes.stream().anyMatch(object.name()::startsWith)
          || object.name().startsWith(EncryptedBucket.MARKER)
          || object.name().startsWith(EncryptedBucket.PROBES)) groupBytes += object.bytes();
      String[] parts = object.name().split("/");
      if (parts.length > 3 && ownSeries.contains(parts[2])) seriesBytes += object.bytes();
      if (entry.kind() == ObjectStore.EntryKind.COLD) cold++;
      PointIndex.volumePseudonymOf(entry)
          .filter(volumes::contains)
          .ifPresent(volume ->
              uploaded.merge(volume, entry.received(), BinaryOperator.maxBy(Instant::compareTo)));
      Optional<ObjectStore.Entry> cover =
          entry.kind() == ObjectStore.EntryKind.DELETE_MARKER
              ? Optional.of(entry)
              : previous.filter(newer -> overwrites(newer, entry));
      if (cover
          .filter(overwrite -> overwrite.received().isAfter(attached.acknowledged()))
          .isPresent()) hidden++;
      if (entry.kind() != ObjectStore.EntryKind.DELETE_MARKER) previous = Optional.of(entry);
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
  BucketInfo info(Predicate<String> which) {
    // Read first, so that a finished check is never reported with the previous outcome.
    boolean isChecking = requested.get() > served;

    BucketSettings settings = attached.settings();
    List<BucketInfo.UploadedVolume> copies = ownSeries(which).map(this::info).toList();
    Map<String, Instant> volumes = new TreeMap<>(attached.volumes());
    volumes.keySet().removeIf(which.negate());
    return new BucketInfo(
        settings.name(),
        settings.address().toString(),
        settings.lock().toSeconds(),
        attached.isWritable(),
        since,
        isChecking,
        error,
        attached.lastCheck(),
        attached.usage(),
        copies,
        volumes);
  }

  private Stream<SeriesMetadataStore> ownSeries(Predicate<String> which) {
    return volumes()
        .filter(record -> which.test(record.volume()))
        .flatMap(record -> attached.findSeries(record).stream());
  }

  /** The volumes of this archive, without the deleted and quarantined ones. */
  private Stream<VolumeRecord> volumes() {
    return archive.store().all().stream()
        .filter(volume -> !Names.isQuarantined(volume.volume()))
        .flatMap(volume -> volume.record().stream());
  }

  private BucketInfo.UploadedVolume info(SeriesMetadataStore series) {
    SeriesMetadataStore.Summary summary = series.summary();
    SeriesState state = series.state();
    return new BucketInfo.UploadedVolume(
        state.volume(),
        summary.points(),
        summary
            .newest()
            .map(point ->
                PointBuilder.builder(point)
                    .lockedUntil(attached.protectedUntil(point.lockedUntil()))
                    .build()),
        summary.neededBytes(),
        summary.expiredBytes(),
        summary.damage(),
        state.uploaded(),
        state.verified(),
        series.error,
        state.policies().retentionInfo(state.policy(), env.now()));
  }
}
