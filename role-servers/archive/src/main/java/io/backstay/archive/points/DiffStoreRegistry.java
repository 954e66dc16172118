package io.backstay.archive.points;

import io.backstay.archive.diffs.BundlePlan;
import io.backstay.archive.diffs.ChainReadCache;
import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffOfferVerdict;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.OfferedDiffClassifier;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageNoteFile;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.images.VolumeImage;
import io.backstay.archive.points.QuietTimeTracker.QuietReport;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.model.BackstayException;
import io.backstay.model.Cut;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogSession;
import io.backstay.model.Point;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.platform.KeyedLock;
import io.backstay.platform.WakeSignal;
import io.backstay.wdiff.DiffSidecar;
import io.backstay.wire.Message.ImageChunk;
import io.backstay.wire.Message.WdiffVerdict.Verdict;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The diffs of an archive's volumes, and how long each volume has gone without writes. */
public final class DiffStoreRegistry implements DiffIngestStore {
  private static final Logger LOG = LoggerFactory.getLogger(DiffStoreRegistry.class);

  private static final Duration RETRY_MIN = Duration.ofSeconds(1);

  private static final Duration RETRY_MAX = Duration.ofMinutes(5);

  /** Directories with fewer diffs than this are listed synchronously, during the request. */
  private static final int INLINE_LISTING_MAX = 256;

  /** How long startup or a request waits for a long history to open. */
  private static final Duration OPENING_TIMEOUT = Duration.ofSeconds(3);

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final Env env;
  private final WakeSignal ended;
  private final CloseableLock openLock = new CloseableLock();
  private final KeyedLock cleanUpLocks = new KeyedLock();

  /** One entry for each open handle of {@link #suspend}. */
  private final List<Suspension> suspensions = new CopyOnWriteArrayList<>();

  private final Set<String> postponedCleanUps = ConcurrentHashMap.newKeySet();

  private final Map<String, DiffStore> stores = new ConcurrentHashMap<>();
  private final QuietTimeTracker quietTimes;
  private final ImageStore imageStore;
  private final ChainReadCache chainCache = new ChainReadCache();
  private final Map<String, PendingOpen> openings = new ConcurrentHashMap<>();
  private final Set<DiffStore> rereading = ConcurrentHashMap.newKeySet();

  /** Limits concurrent opens, because opening a long history takes several megabytes. */
  private final Semaphore openers = new Semaphore(2, true);

  private volatile Optional<DiffIndexMaintainer> maintainer = Optional.empty();
  private volatile int diffsPerBundle = BundlePlan.DIFFS_MAX;

  /** Thrown while the volume's diffs are still being listed, indexed or moved. Retry later. */
  public static final class StillOpeningException extends IOException {
    private final transient Optional<Suspension> suspension;

    private StillOpeningException(String volume) {
      super("the restore points of %s are still being indexed".formatted(volume));
      this.suspension = Optional.empty();
    }

    private StillOpeningException(Suspension suspension) {
      super("the restore points of %s are being moved".formatted(suspension.volume));
      this.suspension = Optional.of(suspension);
    }

    /**
     * If the volume's directory is being renamed, waits a few seconds for that to finish. Hold no
     * lock, and read the volume's metadata again afterwards.
     *
     * @return whether the request can be retried now
     */
    public boolean awaitRename() throws InterruptedException {
      return suspension.isPresent() && awaitAndRelay(suspension.get().ended, OPENING_TIMEOUT);
    }

    public BackstayException error() {
      return ErrorCode.STARTING
          .exception(getMessage())
          .next("try again shortly; runs and backups continue automatically");
    }
  }

  private record Suspension(String volume, WakeSignal ended) {}

  private record PendingOpen(
      WakeSignal done, long deadlineNanos, AtomicReference<IOException> failure) {}

  public DiffStoreRegistry(VolumeMetadataStore<ArchiveVolumeMetadata> store, Env env) {
    this.store = store;
    this.env = env;
    this.ended = env.newSignal();
    this.imageStore = new ImageStore(env);
    this.quietTimes = new QuietTimeTracker(store, env);
  }

  /**
   * Opens the diffs of all volumes and completes interrupted changes. An unreadable volume does not
   * affect the others, and is retried on each use. Long histories are opened in the background, so
   * this method returns within a few seconds.
   */
  public void openAllAtStartup() {
    for (ArchiveVolumeMetadata volume : store.all()) {
      try {
        quietTimes.load(volume.volume());
        if (beginOpening(volume.volume()).isEmpty()) writeNotesAndPruneFiles(volume.volume());
      } catch (IOException e) {
        LOG.error("{}: cannot read the volume's diffs", volume.volume(), e);
      }
    }
    openings.values().forEach(this::await);
  }

  /** Starts the background work, which needs to know which diffs form chains. */
  void startMaintenance(DiffIndexMaintainer.ChainProvider chains) {
    maintainer = Optional.of(new DiffIndexMaintainer(this, chains, env));
  }

  Map<String, DiffStore> openedStores() {
    return new TreeMap<>(stores);
  }

  /** The memory shared by all chain readers. */
  public ChainReadCache chainCache() {
    return chainCache;
  }

  public ImageStore imageStore() {
    return imageStore;
  }

  /** See {@link ImageStore#exclusiveBytes}. */
  public long exclusiveBytes(ArchiveVolumeMetadata volume, ImageRecord image) {
    return imageStore.exclusiveBytes(store, new VolumeImage(volume, image));
  }

  /** How many small diffs must be loose before they are bundled. */
  public int diffsPerBundle() {
    return diffsPerBundle;
  }

  public void setDiffsPerBundle(int count) {
    diffsPerBundle = count;
  }

  Env env() {
    return env;
  }

  /** Stops background work and saves pending reports of write-free periods. */
  public void stop() {
    ended.signal();
    maintainer.ifPresent(DiffIndexMaintainer::stop);
    quietTimes.stop();
  }

  /**
   * @throws StillOpeningException if the volume has a long history that is not open yet
   */
  @Override
  public DiffStore diffStore(String volume) throws IOException {
    DiffStore known = stores.get(volume);
    while (known == null) { // Repeats only if the history was evicted right after it was opened.
      Optional<PendingOpen> slow = beginOpening(volume);
      slow.ifPresent(this::await);
      known = stores.get(volume);
      if (known == null && slow.isPresent())
        throw slow.map(opening -> opening.failure.get())
            .orElseGet(() -> new StillOpeningException(volume));
    }
    DiffStore diffs = known;
    maintainer.ifPresent(historyMaintainer -> historyMaintainer.startIfNeeded(diffs));
    return diffs;
  }

  /** Starts opening a history. Returns empty for a short one, which is opened synchronously. */
  private Optional<PendingOpen> beginOpening(String volume) throws IOException {
    try (var _ = openLock.acquire()) {
      Optional<Suspension> suspension = findSuspension(volume);
      if (suspension.isPresent()) throw new StillOpeningException(suspension.get());
      if (stores.containsKey(volume)) return Optional.empty();
      if (openings.containsKey(volume)) return Optional.of(openings.get(volume));
      Directory directory = store.ensureVolumeDirectory(volume);
      if (!DiffStore.hasManyFiles(directory)) {
        onOpened(volume, DiffStore.open(directory, store.cacheDirectory(volume), chainCache));
        return Optional.empty();
      }
      long deadline = env.nanoTime() + OPENING_TIMEOUT.toNanos();
      PendingOpen slow = new PendingOpen(env.newSignal(), deadline, new AtomicReference<>());
      openings.put(volume, slow);
      env.startVirtualThread(
          "open diffs of " + volume, () -> openInBackground(volume, directory, slow));
      return Optional.of(slow);
    }
  }

  private void openInBackground(String volume, Directory directory, PendingOpen slow) {
    openers.acquireUninterruptibly();
    try {
      long began = env.nanoTime();
      DiffStore diffs = DiffStore.open(directory, store.cacheDirectory(volume), chainCache);
      LOG.info(
          "{}: {} diffs were opened in {} ms",
          volume,
          diffs.all().size(),
          Duration.ofNanos(env.nanoTime() - began).toMillis());
      try (var _ = openLock.acquire()) {
        if (slow.equals(openings.get(volume))) onOpened(volume, diffs);
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("{}: cannot read the volume's diffs", volume, e);
      slow.failure.set(e instanceof IOException io ? io : new IOException(e));
    } finally {
      try (var _ = openLock.acquire()) {
        openings.remove(volume, slow);
      }
      openers.release();
      slow.done.signal();
    }
    if (stores.containsKey(volume)) writeNotesAndPruneFiles(volume);
  }

  private void await(PendingOpen slow) {
    try {
      long left = slow.deadlineNanos - env.nanoTime();
      if (left > 0) awaitAndRelay(slow.done, Duration.ofNanos(left));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Waits for the signal and passes it on, because a signal wakes only one thread.
   *
   * @return false on a timeout
   */
  private static boolean awaitAndRelay(WakeSignal signal, Duration timeout)
      throws InterruptedException {
    if (!signal.await(timeout)) return false;
    signal.signal();
    return true;
  }

  private void onOpened(String volume, DiffStore diffs) {
    stores.put(volume, diffs);
    scheduleRetry(volume, diffs);
  }

  /** Looks for lost diffs now, or in the background if the history is too long. */
  void checkForMissing(String volume) {
    try {
      DiffStore diffs = diffStore(volume);
      if (diffs.all().size() < INLINE_LISTING_MAX) excludeMissing(volume, diffs);
    } catch (StillOpeningException e) {
      // Opening the history lists its directory anyway.
    } catch (IOException e) {
      LOG.warn("{}: cannot check whether the volume's diffs exist: {}", volume, e.toString());
    }
  }

  /** Like {@link DiffStore#excludeMissing}, but rechecks later in case the files reappear. */
  void excludeMissing(String volume, DiffStore diffs) throws IOException {
    diffs.excludeMissing();
    scheduleRetry(volume, diffs);
  }

  void scheduleRetry(String volume, DiffStore diffs) {
    if (!diffs.hasRetryableDiffs() || !rereading.add(diffs)) return;
    env.startVirtualThread(
        "read diffs of " + volume,
        () -> {
          try {
            retryUnreadable(volume, diffs);
          } finally {
            rereading.remove(diffs);
          }
        });
  }

  /** Retries with increasing delay until all diffs have been read or are no longer needed. */
  private void retryUnreadable(String volume, DiffStore diffs) {
    try {
      for (Duration delay = RETRY_MIN;
          !awaitAndRelay(ended, delay);
          delay = ExponentialBackoff.nextDelay(delay, RETRY_MAX)) {
        if (stores.get(volume) != diffs) return;
        if (hasUnreadable(volume, diffs)) continue;
        LOG.info("{}: finished reading all diffs", volume);
        writeNotesAndPruneFiles(volume);
        return;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean hasUnreadable(String volume, DiffStore diffs) {
    try {
      return diffs.retryUnreadable();
    } catch (IOException | UncheckedIOException e) {
      LOG.warn("{}: {}", volume, e.toString());
      return true;
    }
  }

  Optional<QuietReport> quietReport(String volume) {
    return quietTimes.latest(volume);
  }

  @Override
  public Verdict evaluateOffer(String volume, DiffSidecar offered) throws IOException {
    return switch (match(volume, offered)) {
      case DiffOfferVerdict.Wanted _ -> Verdict.ACCEPT;
      case DiffOfferVerdict.AlreadyStored _ -> Verdict.HAVE_IT;
      case DiffOfferVerdict.Conflict _ -> Verdict.GID_CONFLICT;
    };
  }

  @Override
  public String describeVerdict(String volume, DiffSidecar offered) throws IOException {
    return switch (match(volume, offered)) {
      case DiffOfferVerdict.Wanted _ -> "";
      case DiffOfferVerdict.AlreadyStored(String detail) -> detail;
      case DiffOfferVerdict.Conflict(String detail) -> detail;
    };
  }

  private DiffOfferVerdict match(String volume, DiffSidecar offered) throws IOException {
    return diffStore(volume).offerClassifier().checkPresence(offered, images(volume));
  }

  /** The cuts at which the volume's images begin. */
  private List<Cut> images(String volume) {
    return store.get(volume).images().stream().map(image -> image.base().begin()).toList();
  }

  @Override
  public long nextGid(String volume) throws IOException {
    return diffStore(volume).nextGid();
  }

  @Override
  public boolean isSessionNumberTakenByOther(String volume, LogSession session) throws IOException {
    ArchiveVolumeMetadata known = store.get(volume);
    Optional<LogSession> mine =
        known
            .sessions()
            .find(session.number())
            .filter(logSession -> !logSession.uuid().equals(session.uuid()));
    return mine.isPresent()
        && (known.sessions().current().equals(mine)
            || known.isReceivingSessionImage(mine.get())
            || !diffStore(volume).diffsOfSession(mine.get()).isEmpty());
  }

  /** The newest stored cut of this or any later session. */
  public Optional<Cut> newestCut(String volume, LogSession session) throws IOException {
    Stream<Cut> ends =
        diffStore(volume)
            .all()
            .lastOfEachSpan()
            .filter(storedDiff ->
                storedDiff.session().number() > session.number()
                    || storedDiff.session().uuid().equals(session.uuid()))
            .map(StoredDiff::end);
    boolean isOther = isSessionNumberTakenByOther(volume, session);
    Stream<Cut> begins =
        images(volume).stream()
            .filter(cut ->
                cut.session() > session.number() || cut.session() == session.number() && !isOther);
    return Stream.concat(ends, begins)
        .max(Comparator.comparingInt(Cut::session).thenComparingLong(Cut::gid));
  }

  @Override
  public boolean isLogDiverged(String volume, Cut cut) throws IOException {
    return diffStore(volume).offerClassifier().isLogDiverged(cut, images(volume));
  }

  @Override
  public boolean isContinuousFrom(String volume, LogSession session, long gid) throws IOException {
    DiffList diffs = diffStore(volume).diffsOfSession(session);
    Snap from = Snap.clean(gid);
    Snap reached = diffs.longestChain(from, Long.MAX_VALUE).snapAfterApplying(from);
    return diffs.lastOfEachSpan().allMatch(last -> last.fromGid() <= reached.begin());
  }

  @Override
  public void recordNoWritesSinceCut(String volume, int session, long gid, Instant at) {
    quietTimes.record(volume, new QuietReport(session, gid, at));
  }

  @Override
  public IncomingDiff beginReceive(String volume, DiffSidecar offered, ByteBuffer memory)
      throws IOException {
    DiffStore diffs = diffStore(volume);
    DiffDraft draft = diffs.createDraft(memory);
    return new IncomingDiff() {
      @Override
      public void write(ByteBuffer bytes) throws IOException {
        // Throttle image compaction only for large diffs, because small ones arrive all the time.
        if (offered.fileBytes() >= ImageChunk.RANGE_BYTES) imageStore.countTransferredRange();
        draft.write(bytes);
      }

      @Override
      public void commit() throws IOException {
        DiffSidecar rest = diffs.offerClassifier().unstoredRemainder(offered, images(volume));
        diffs.commitDraft(draft, rest, isMergeable(rest));
      }

      @Override
      public void close() throws IOException {
        draft.close();
      }
    };
  }

  /** If a diff begins at a snapshot that a user asked for, merges must keep that point. */
  private static boolean isMergeable(DiffSidecar sidecar) {
    return (!sidecar.compared() || sidecar.proof() == Point.ConsistencyProof.CONTINUOUS)
        && !sidecar.begin().explicit();
  }

  @Override
  public Optional<BundlePlan> planBundle(String volume, List<DiffSidecar> offered)
      throws IOException {
    OfferedDiffClassifier classifier = diffStore(volume).offerClassifier();
    List<Cut> images = images(volume);
    BundlePlan plan = new BundlePlan();
    Cut reached = offered.getFirst().begin();
    for (DiffSidecar sidecar : offered) {
      boolean continues =
          sidecar.begin().gid() == reached.gid()
              && sidecar.begin().hasFingerprint(reached.fingerprint());
      if (!continues
          || !classifier.unstoredRemainder(sidecar, images).equals(sidecar)
          || !plan.add(sidecar, isMergeable(sidecar))) return Optional.empty();
      reached = sidecar.endCut();
    }
    return Optional.of(plan);
  }

  /**
   * Writes the notes of all images, and deletes unneeded files: images that are not in the
   * metadata, and diffs that every image already contains. If a file cannot be deleted now, it is
   * deleted at the next startup.
   */
  public void writeNotesAndPruneFiles(String volume) {
    try (var _ = cleanUpLocks.acquire(volume)) {
      if (findSuspension(volume).isPresent()) {
        postponedCleanUps.add(volume);
        return;
      }
      ArchiveVolumeMetadata now = store.get(volume);
      if (now.hasNeverStoredData()) return;
      deleteOrphanedImages(now);
      // A diff may be deleted only after the note records that the image contains it.
      for (ImageRecord image : now.images())
        ImageNoteFile.write(store.ensureVolumeDirectory(volume), image);
      if (now.state() == ArchiveVolumeMetadata.State.CLEAR) {
        forget(volume);
        return;
      }
      OptionalLong needed = neededFrom(now);
      if (needed.isPresent())
        diffStore(volume)
            .deleteUpTo(needed.getAsLong(), "the image at gid %d".formatted(needed.getAsLong()));
      HashBackupDraft.cleanUp(
          store.ensureVolumeDirectory(volume), () -> store.get(volume), diffStore(volume).all());
    } catch (IOException | UncheckedIOException e) {
      LOG.warn("{}: unneeded files will remain until the next restart: {}", volume, e.toString());
    }
  }

  /** Deletes the images that this metadata does not list, as soon as nobody reads them. */
  public void deleteOrphanedImages(ArchiveVolumeMetadata now) throws IOException {
    String volume = now.volume();
    Runnable retry = () -> pruneInBackground(volume);
    for (String deleted : imageStore.deleteOrphans(store.ensureVolumeDirectory(volume), now, retry))
      LOG.info("{}: deleted {}, which no point uses", volume, deleted);
  }

  /**
   * Drops a volume's cached history, and refuses to open it until the handle is closed. Hold the
   * handle while the directory is renamed or deleted. Otherwise, a concurrent request could cache
   * the diffs of the name's previous directory.
   *
   * @throws StillOpeningException if a background thread is reading the directory. That thread uses
   *     the path, so after the rename it would read the files of the next volume with this name
   */
  public CloseableLock.Handle suspend(String volume) throws StillOpeningException {
    Suspension suspension = new Suspension(volume, env.newSignal());
    // A clean-up that is under way has read the previous directory's metadata.
    try (var _ = cleanUpLocks.acquire(volume);
        var _ = openLock.acquire()) {
      requireNotOpening(volume);
      evict(volume);
      quietTimes.evict(volume);
      suspensions.add(suspension);
    }
    return () -> {
      quietTimes.evict(volume);
      suspensions.remove(suspension);
      suspension.ended.signal();
      if (postponedCleanUps.remove(volume)) pruneInBackground(volume);
    };
  }

  /** Fails if a background thread is still reading the volume's directory. */
  public void requireNotOpening(String volume) throws StillOpeningException {
    if (openings.containsKey(volume)) throw new StillOpeningException(volume);
  }

  private Optional<Suspension> findSuspension(String volume) {
    return suspensions.stream().filter(suspension -> suspension.volume.equals(volume)).findAny();
  }

  private void pruneInBackground(String volume) {
    env.startVirtualThread("delete images", () -> writeNotesAndPruneFiles(volume));
  }

  private void evict(String volume) {
    DiffStore diffs = stores.remove(volume);
    if (diffs != null) diffs.detach();
  }

  /** Deletes all diffs of a deleted volume. */
  private void forget(String volume) throws IOException {
    diffStore(volume).deleteDiffs(diffStore(volume).all(), "nothing (the volume was deleted)");
    try (var _ = openLock.acquire()) {
      evict(volume);
      quietTimes.remove(volume);
      store.deleteCacheDirectory(volume);
      store.ensureVolumeDirectory(volume).delete(DiffStore.DIRECTORY);
      store.ensureVolumeDirectory(volume).sync();
    }
  }

  /**
   * The gid up to which no image, complete or partial, needs diffs. Empty if there is no complete
   * image.
   */
  private static OptionalLong neededFrom(ArchiveVolumeMetadata volume) {
    if (volume.images().isEmpty()) return OptionalLong.empty();
    LongStream complete = volume.images().stream().mapToLong(image -> image.base().begin().gid());
    LongStream coming =
        volume.partial().stream()
            .flatMap(partial -> partial.origin().stream())
            .mapToLong(origin -> origin.begin().gid());
    return LongStream.concat(complete, coming).min();
  }
}
