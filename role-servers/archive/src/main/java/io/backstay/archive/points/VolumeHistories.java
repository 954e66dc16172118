package io.backstay.archive.points;

import io.backstay.archive.diffs.ChainMemory;
import io.backstay.archive.diffs.DiffPresence;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.images.ImageFiles;
import io.backstay.archive.images.ImageNote;
import io.backstay.archive.points.QuietTimes.Quiet;
import io.backstay.chain.Snap;
import io.backstay.diff.DiffDraft;
import io.backstay.model.Cut;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Session;
import io.backstay.seam.Delays;
import io.backstay.seam.Directory;
import io.backstay.seam.Gate;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.volume.VolumeStore;
import io.backstay.wdiff.DiffSidecar;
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
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The diffs of an archive's volumes, and how long each volume has gone without writes. */
public final class VolumeHistories implements VolumeDiffs {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeHistories.class);

  private static final Duration AGAIN_MIN = Duration.ofSeconds(1);

  private static final Duration AGAIN_MAX = Duration.ofMinutes(5);

  /** Directories with fewer diffs than this are listed synchronously, during the request. */
  private static final int LISTED_AT_ONCE = 256;

  /** How long startup or a request waits for a long history to open. */
  private static final Duration OPENING_PATIENCE = Duration.ofSeconds(3);

  private final VolumeStore<ArchiveVolume> store;
  private final Time time;
  private final Gate ended;
  private final Guard opening = new Guard();
  private final ReentrantLock tidying = new ReentrantLock();
  private final Map<String, DiffStore> stores = new ConcurrentHashMap<>();
  private final QuietTimes quiet;
  private final ChainMemory memory = new ChainMemory();
  private final Map<String, Opening> openings = new ConcurrentHashMap<>();
  private final Set<DiffStore> rereading = ConcurrentHashMap.newKeySet();

  /** Limits concurrent opens, because opening a long history takes several megabytes. */
  private final Semaphore openers = new Semaphore(2, true);

  private volatile Optional<HistoryUpkeep> upkeep = Optional.empty();

  /** Thrown while the volume's diffs are still being listed or indexed. Retry later. */
  public static final class StillOpening extends IOException {
    private StillOpening(String volume) {
      super("the restore points of %s are still being indexed".formatted(volume));
    }

    public RefusedException refusal() {
      return new RefusedException(
          Refusal.of(RefusalCode.STARTING, getMessage())
              .next("try again shortly; runs and backups continue automatically"));
    }
  }

  private record Opening(Gate done, long deadlineNanos, AtomicReference<IOException> failure) {}

  public VolumeHistories(VolumeStore<ArchiveVolume> store, Time time) {
    this.store = store;
    this.time = time;
    this.ended = time.gate();
    this.quiet = new QuietTimes(store, time);
  }

  /**
   * Opens the diffs of all volumes and completes interrupted changes. An unreadable volume does not
   * affect the others, and is retried on each use. Long histories are opened in the background, so
   * this method returns within a few seconds (rule G3).
   */
  public void start() {
    for (ArchiveVolume volume : store.all()) {
      try {
        quiet.start(volume.volume());
        if (beginOpening(volume.volume()).isEmpty()) tidy(volume.volume());
      } catch (IOException e) {
        LOG.error("{}: cannot read the volume's diffs", volume.volume(), e);
      }
    }
    openings.values().forEach(this::await);
  }

  /** Starts the background work, which needs to know which diffs form chains. */
  void indexChainsOf(HistoryUpkeep.Chains chains) {
    upkeep = Optional.of(new HistoryUpkeep(this, chains, time));
  }

  Map<String, DiffStore> open() {
    return new TreeMap<>(stores);
  }

  /** The memory shared by all chain readers. */
  public ChainMemory memory() {
    return memory;
  }

  Time time() {
    return time;
  }

  /** Stops background work and saves pending reports of write-free periods. */
  public void stop() {
    ended.open();
    upkeep.ifPresent(HistoryUpkeep::stop);
    quiet.stop();
  }

  /**
   * @throws StillOpening if the volume has a long history that is not open yet
   */
  public DiffStore of(String volume) throws IOException {
    DiffStore known = stores.get(volume);
    if (known == null) {
      Optional<Opening> slow = beginOpening(volume);
      slow.ifPresent(this::await);
      known = stores.get(volume);
      if (known == null)
        throw slow.map(opening -> opening.failure.get()).orElseGet(() -> new StillOpening(volume));
    }
    DiffStore diffs = known;
    upkeep.ifPresent(historyUpkeep -> historyUpkeep.notice(diffs));
    return diffs;
  }

  /** Starts opening a history. Returns empty for a short one, which is opened synchronously. */
  private Optional<Opening> beginOpening(String volume) throws IOException {
    try (var _ = opening.hold()) {
      if (stores.containsKey(volume)) return Optional.empty();
      if (openings.containsKey(volume)) return Optional.of(openings.get(volume));
      Directory directory = store.directory(volume);
      if (!DiffStore.isLarge(directory)) {
        opened(volume, DiffStore.open(directory, store.cache(volume), memory));
        return Optional.empty();
      }
      long deadline = time.nanos() + OPENING_PATIENCE.toNanos();
      Opening slow = new Opening(time.gate(), deadline, new AtomicReference<>());
      openings.put(volume, slow);
      time.fork("open diffs of " + volume, () -> openSlowly(volume, directory, slow));
      return Optional.of(slow);
    }
  }

  private void openSlowly(String volume, Directory directory, Opening slow) {
    openers.acquireUninterruptibly();
    try {
      long began = time.nanos();
      DiffStore diffs = DiffStore.open(directory, store.cache(volume), memory);
      LOG.info(
          "{}: {} diffs were opened in {} ms",
          volume,
          diffs.all().size(),
          Duration.ofNanos(time.nanos() - began).toMillis());
      try (var _ = opening.hold()) {
        if (slow.equals(openings.get(volume))) opened(volume, diffs);
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("{}: cannot read the volume's diffs", volume, e);
      slow.failure.set(e instanceof IOException io ? io : new IOException(e));
    } finally {
      try (var _ = opening.hold()) {
        openings.remove(volume, slow);
      }
      openers.release();
      slow.done.open();
    }
    if (stores.containsKey(volume)) tidy(volume);
  }

  private void await(Opening slow) {
    try {
      long left = slow.deadlineNanos - time.nanos();
      // A gate lets only one thread pass, so each thread reopens it for the next.
      if (left > 0 && slow.done.await(Duration.ofNanos(left))) slow.done.open();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void opened(String volume, DiffStore diffs) {
    stores.put(volume, diffs);
    readAgainSoon(volume, diffs);
  }

  /** Looks for lost diffs now, or in the background if the history is too long. */
  void lookForMissing(String volume) {
    try {
      DiffStore diffs = of(volume);
      if (diffs.all().size() < LISTED_AT_ONCE) leaveOutMissing(volume, diffs);
    } catch (StillOpening e) {
      // Opening the history lists its directory anyway.
    } catch (IOException e) {
      LOG.warn("{}: cannot check whether the volume's diffs exist: {}", volume, e.toString());
    }
  }

  /** Like {@link DiffStore#leaveOutMissing}, but rechecks later in case the files reappear. */
  void leaveOutMissing(String volume, DiffStore diffs) throws IOException {
    diffs.leaveOutMissing();
    readAgainSoon(volume, diffs);
  }

  void readAgainSoon(String volume, DiffStore diffs) {
    if (!diffs.hasUnread() || !rereading.add(diffs)) return;
    time.fork(
        "read diffs of " + volume,
        () -> {
          try {
            readAgain(volume, diffs);
          } finally {
            rereading.remove(diffs);
          }
        });
  }

  /** Retries with increasing delay until all diffs have been read or are no longer needed. */
  private void readAgain(String volume, DiffStore diffs) {
    try {
      for (Duration delay = AGAIN_MIN;
          !ended.await(delay);
          delay = Delays.longer(delay, AGAIN_MAX)) {
        if (stores.get(volume) != diffs) return;
        if (isUnread(volume, diffs)) continue;
        LOG.info("{}: finished reading all diffs", volume);
        tidy(volume);
        return;
      }
      ended.open(); // wake the other waiting threads too
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static boolean isUnread(String volume, DiffStore diffs) {
    try {
      return diffs.readAgain();
    } catch (IOException | UncheckedIOException e) {
      LOG.warn("{}: {}", volume, e.toString());
      return true;
    }
  }

  Optional<Quiet> quiet(String volume) {
    return quiet.of(volume);
  }

  @Override
  public Verdict judge(String volume, DiffSidecar offered) throws IOException {
    return switch (look(volume, offered)) {
      case DiffPresence.Wanted _ -> Verdict.ACCEPT;
      case DiffPresence.Had _ -> Verdict.HAVE_IT;
      case DiffPresence.Conflict _ -> Verdict.GID_CONFLICT;
    };
  }

  @Override
  public String words(String volume, DiffSidecar offered) throws IOException {
    return switch (look(volume, offered)) {
      case DiffPresence.Wanted _ -> "";
      case DiffPresence.Had(String how) -> how;
      case DiffPresence.Conflict(String how) -> how;
    };
  }

  private DiffPresence look(String volume, DiffSidecar offered) throws IOException {
    return of(volume).recognition().look(offered, images(volume));
  }

  /** The cuts at which the volume's images begin. */
  private List<Cut> images(String volume) {
    return store.get(volume).images().stream().map(image -> image.base().begin()).toList();
  }

  @Override
  public long nextGid(String volume) throws IOException {
    return of(volume).nextGid();
  }

  @Override
  public boolean hasOther(String volume, Session session) throws IOException {
    ArchiveVolume known = store.get(volume);
    Optional<Session> mine =
        known.sessions().find(session.number()).filter(one -> !one.uuid().equals(session.uuid()));
    return mine.isPresent()
        && (known.sessions().current().equals(mine)
            || known.isComing(mine.get())
            || !of(volume).of(mine.get()).isEmpty());
  }

  /** The newest stored cut of this or any later session (rule P3). */
  public Optional<Cut> newestCut(String volume, Session session) throws IOException {
    Stream<Cut> ends =
        of(volume)
            .all()
            .lasts()
            .filter(kept ->
                kept.session().number() > session.number()
                    || kept.session().uuid().equals(session.uuid()))
            .map(KeptDiff::end);
    boolean isOther = hasOther(volume, session);
    Stream<Cut> begins =
        images(volume).stream()
            .filter(cut ->
                cut.session() > session.number() || cut.session() == session.number() && !isOther);
    return Stream.concat(ends, begins)
        .max(Comparator.comparingInt(Cut::session).thenComparingLong(Cut::gid));
  }

  @Override
  public boolean isContradicted(String volume, Cut cut) throws IOException {
    return of(volume).recognition().isContradicted(cut, images(volume));
  }

  @Override
  public boolean leadOn(String volume, Session session, long gid) throws IOException {
    Diffs diffs = of(volume).of(session);
    Snap from = Snap.clean(gid);
    Snap reached = diffs.chain(from, Long.MAX_VALUE).reaches(from);
    return diffs.lasts().allMatch(last -> last.fromGid() <= reached.begin());
  }

  @Override
  public void quiet(String volume, int session, long gid, Instant at) {
    quiet.said(volume, new Quiet(session, gid, at));
  }

  @Override
  public Receiving receive(String volume, DiffSidecar offered, ByteBuffer memory)
      throws IOException {
    DiffStore diffs = of(volume);
    DiffDraft draft = diffs.draft(memory);
    return new Receiving() {
      @Override
      public void write(long offset, ByteBuffer bytes) throws IOException {
        draft.write(bytes);
      }

      @Override
      public void commit() throws IOException {
        DiffSidecar rest = diffs.recognition().remainder(offered, images(volume));
        // If the diff begins at a snapshot that a user asked for, merges must keep that point. This
        // does not apply to hash backups.
        diffs.commit(draft, rest, !rest.compared() && !rest.begin().explicit());
      }

      @Override
      public void close() throws IOException {
        draft.close();
      }
    };
  }

  /**
   * Writes the notes of all images, and deletes unneeded files: images that are not in the
   * metadata, and diffs that every image already contains. If a file cannot be deleted now, it is
   * deleted at the next startup.
   */
  public void tidy(String volume) {
    tidying.lock();
    try {
      ArchiveVolume now = store.get(volume);
      if (now.isNew()) return;
      for (String deleted : ImageFiles.deleteUnnamed(store.directory(volume), now))
        LOG.info("{}: deleted {}, which no point uses", volume, deleted);
      // A diff may be deleted only after the note records that the image contains it.
      for (Image image : now.images()) ImageNote.write(store.directory(volume), image);
      if (now.state() == ArchiveVolume.State.CLEAR) {
        forget(volume);
        return;
      }
      OptionalLong needed = neededFrom(now);
      if (needed.isPresent())
        of(volume)
            .forgetUpTo(needed.getAsLong(), "the image at gid %d".formatted(needed.getAsLong()));
      HashBackupDraft.tidy(store.directory(volume), () -> store.get(volume), of(volume).all());
    } catch (IOException | UncheckedIOException e) {
      LOG.warn("{}: unneeded files will remain until the next restart: {}", volume, e.toString());
    } finally {
      tidying.unlock();
    }
  }

  /**
   * Drops the cached history of a volume before its directory is renamed.
   *
   * @throws StillOpening if a background thread is reading the directory. That thread uses the
   *     path, so after the rename it would read the files of the next volume with this name
   */
  public void release(String volume) throws StillOpening {
    try (var _ = opening.hold()) {
      if (openings.containsKey(volume)) throw new StillOpening(volume);
      renamed(volume);
    }
  }

  /** Call after the rename. Drops any history that was cached again after {@link #release}. */
  public void renamed(String volume) {
    try (var _ = opening.hold()) {
      openings.remove(volume);
      stores.remove(volume);
      quiet.release(volume);
    }
  }

  /** Deletes all diffs of a cleared volume. */
  private void forget(String volume) throws IOException {
    of(volume).forget(of(volume).all(), "nothing (the volume was cleared)");
    try (var _ = opening.hold()) {
      stores.remove(volume);
      quiet.forget(volume);
      store.dropCache(volume);
      store.directory(volume).delete(DiffStore.DIRECTORY);
      store.directory(volume).sync();
    }
  }

  /**
   * The gid up to which no image, complete or partial, needs diffs. Empty if there is no complete
   * image.
   */
  private static OptionalLong neededFrom(ArchiveVolume volume) {
    if (volume.images().isEmpty()) return OptionalLong.empty();
    LongStream complete = volume.images().stream().mapToLong(image -> image.base().begin().gid());
    LongStream coming =
        volume.partial().stream()
            .flatMap(partial -> partial.origin().stream())
            .mapToLong(origin -> origin.begin().gid());
    return LongStream.concat(complete, coming).min();
  }
}
