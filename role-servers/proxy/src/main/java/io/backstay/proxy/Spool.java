package io.backstay.proxy;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.proxy.IntervalConverter.ConvertedDiff;
import io.backstay.space.FillForecast;
import io.backstay.wdiff.DiffSidecar;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/**
 * The diffs of one volume at a proxy, and the archives that have them. A diff stays here until all
 * its archives have stored it. {@link SpoolFiles} manages the files on disk.
 *
 * <p><b>Memory.</b> A backlog may span days, so the spool keeps only a few bits for each diff, and
 * reads other details from the sidecar. Opening a spool reads no sidecar.
 *
 * <p><b>Restart.</b> Acknowledgements are tracked only in memory, so every diff that survives a
 * restart is offered once more before it is deleted. Each archive's bookmark affects only the
 * order: diffs before the bookmark are offered last, so that new diffs do not wait for thousands of
 * "have-it" answers. A wrong bookmark never causes a diff to be deleted or skipped.
 */
final class Spool {
  /** Number of diffs whose metadata is cached. Spools up to this size need no metadata reads. */
  private static final int RECENT_MAX = 32;

  /** Write a bookmark after this many acknowledgements for diffs that remain in the spool. */
  static final int BOOKMARK_INTERVAL = 256;

  private final SpoolFiles files;
  private final Env time;
  private final ReadFailureTracker<DiffId> failureTracker;
  private final CloseableLock lock = new CloseableLock();

  /**
   * Serialises the creation, inspection and deletion of diff files, because a diff may arrive again
   * while it is being deleted. Acquire this before {@code lock}.
   */
  private final CloseableLock changeLock = new CloseableLock();

  private final DiffIdSet diffs;
  private final DiffIdSet unwanted = new DiffIdSet();
  private final Map<String, ArchiveQueue> recipients = new TreeMap<>();
  private final Set<String> laggingArchives = new TreeSet<>();
  private final LinkedHashMap<DiffId, SpooledDiff> recent = new LinkedHashMap<>(16, 0.75f, true);
  private final AtomicInteger lostCount = new AtomicInteger();
  private long bytes;
  private long removedBytes;

  private final class ArchiveQueue {
    final WakeSignal arrivalSignal = time.newSignal();

    /** The diffs that the archive no longer needs from this proxy. */
    final DiffIdSet settled = new DiffIdSet();

    /** The diffs that the archive acknowledged before the restart, according to its bookmark. */
    final DiffIdSet bookmarked = new DiffIdSet();

    long settledBytes;
    int sinceBookmark;

    DiffIdSet pending() {
      return diffs.without(settled);
    }

    Optional<DiffId> oldestMissing() {
      return pending().without(bookmarked).first();
    }

    void requeue(DiffId id, long fileBytes) {
      if (settled.remove(id)) settledBytes = settled.isEmpty() ? 0 : settledBytes - fileBytes;
    }
  }

  private Spool(SpoolFiles files, SpoolFiles.ScanResult scanResult, Env time) {
    this.files = files;
    this.time = time;
    this.failureTracker = new ReadFailureTracker<>(time);
    this.diffs = scanResult.diffs();
    this.bytes = scanResult.bytes();
  }

  /** Opens the spool, including any diffs left from before the restart. */
  static Spool open(String volume, Directory directory, Env time) throws IOException {
    SpoolFiles files = new SpoolFiles(volume, directory);
    Spool spool = new Spool(files, files.scan(), time);
    files
        .bookmarks()
        .forEach((archive, bookmark) ->
            spool.diffs.stream()
                .filter(id -> id.compareTo(bookmark) < 0)
                .forEach(spool.recipient(archive).bookmarked::add));
    return spool;
  }

  private ArchiveQueue recipient(String archive) {
    return recipients.computeIfAbsent(archive, _ -> new ArchiveQueue());
  }

  SpoolFiles files() {
    return files;
  }

  /** Stores a diff. Syncs the data first, then the sidecar, then the wdiff's name. */
  void add(ConvertedDiff converted) throws IOException {
    converted.draft().finishAndFlush();
    try (var _ = changeLock.acquire()) {
      files.publish(converted);
      signalArrival(SpooledDiff.of(converted.sidecar()));
    }
  }

  private void signalArrival(SpooledDiff diff) {
    try (var _ = lock.acquire()) {
      if (diffs.add(diff.id())) bytes += diff.fileBytes();
      cache(diff);
      recipients.values().forEach(archiveQueue -> archiveQueue.arrivalSignal.signal());
    }
  }

  private SpooledDiff cache(SpooledDiff diff) {
    recent.put(diff.id(), diff);
    if (recent.size() > RECENT_MAX) recent.pollFirstEntry();
    return diff;
  }

  /**
   * The diff with this id. Empty if the spool does not have it. A diff whose files turn out to be
   * damaged, or stay unreadable for minutes, is treated as {@link #markLost}.
   *
   * @throws IOException if its files cannot be read at the moment
   */
  Optional<SpooledDiff> find(DiffId id) throws IOException {
    try (var _ = lock.acquire()) {
      if (!diffs.contains(id) || recent.containsKey(id)) return Optional.ofNullable(recent.get(id));
    }
    try (var _ = changeLock.acquire()) {
      if (!locked(() -> diffs.contains(id))) return Optional.empty();
      try {
        SpooledDiff diff = SpooledDiff.of(files.readAndValidate(id));
        failureTracker.recordSuccess(id);
        return Optional.of(locked(() -> cache(diff)));
      } catch (IOException e) {
        if (!(e instanceof SpoolFiles.DamagedException) && !failureTracker.recordFailure(id))
          throw e;
        markLost(id, String.valueOf(e.getMessage()));
        return Optional.empty();
      }
    }
  }

  /** The newest cut of this session in the spool. */
  Optional<Cut> newestCut(LogSession session) throws IOException {
    for (Optional<DiffId> id; (id = locked(() -> diffs.last(session.number()))).isPresent(); ) {
      if (find(id.get()).isEmpty()) continue;
      DiffSidecar sidecar = files.sidecar(id.get());
      return Optional.of(sidecar.endCut())
          .filter(_ -> sidecar.session().uuid().equals(session.uuid()));
    }
    return Optional.empty();
  }

  /** Returns the object to wait on for a new diff that the archive may need. */
  WakeSignal arrivalSignal(String archive) {
    return locked(() -> recipient(archive).arrivalSignal);
  }

  Optional<DiffId> nextToSend(String archive) {
    try (var _ = lock.acquire()) {
      ArchiveQueue archiveQueue = recipient(archive);
      return archiveQueue.oldestMissing().or(() -> archiveQueue.pending().first());
    }
  }

  /**
   * Called when the archive requests the data of a diff. If that diff is before the archive's
   * bookmark, the archive may lack other diffs too, for example because its disk was rolled back.
   * In that case, diffs before the bookmark are no longer deferred.
   */
  void markMissingAtArchive(String archive, DiffId id) {
    try (var _ = lock.acquire()) {
      DiffIdSet bookmarked = recipient(archive).bookmarked;
      if (bookmarked.contains(id)) bookmarked.clear();
    }
  }

  /**
   * The diffs that an archive has not acknowledged since this process started.
   *
   * @param oldest time of the oldest such diff after the bookmark; empty if there is none or it is
   *     unreadable
   */
  record Backlog(int diffs, long bytes, Optional<Instant> oldest) {}

  Backlog backlog(String archive) {
    Optional<Instant> oldest = locked(() -> recipient(archive).oldestMissing()).flatMap(this::time);
    try (var _ = lock.acquire()) {
      ArchiveQueue archiveQueue = recipient(archive);
      int wanted = archiveQueue.pending().size();
      return wanted == 0
          ? new Backlog(0, 0, Optional.empty())
          : new Backlog(wanted, Math.max(0, bytes - archiveQueue.settledBytes), oldest);
    }
  }

  private Optional<Instant> time(DiffId id) {
    try {
      return find(id).map(diff -> diff.end().time());
    } catch (IOException e) {
      return Optional.empty(); // The sender reports the error.
    }
  }

  /** The diffs that {@code archive} still needs and {@code other} has acknowledged. */
  DiffIdSet pendingFor(String archive, String other) {
    return locked(
        () -> recipient(other).settled.without(recipient(archive).settled).without(unwanted));
  }

  /** Current or previous archives that still need diffs that another archive has acknowledged. */
  Set<String> laggingArchives() {
    return locked(() -> new TreeSet<>(laggingArchives));
  }

  /**
   * Called when the archive has stored the diff durably, or will get it from another archive. The
   * diff is deleted once no archive needs it.
   *
   * @param archives the volume's current archives; archives assigned to the volume when the diff
   *     arrived also count
   */
  void markDelivered(SpooledDiff diff, String archive, Collection<String> archives)
      throws IOException {
    try (var _ = changeLock.acquire()) {
      DiffDisposition diffAction = disposition(diff, archive, archives);
      if (diffAction == DiffDisposition.KEEP) {
        dueBookmark(archive, diff.id()).ifPresent(id -> files.writeBookmark(archive, id));
        return;
      }
      boolean gone = false;
      try {
        if (diffAction == DiffDisposition.QUARANTINE) files.quarantineRejected(diff);
        else files.delete(diff);
        gone = true;
      } finally {
        if (gone) remove(diff.id(), diff.fileBytes());
        else offerAgain(diff, archive);
      }
    }
  }

  /** Handles a permanent refusal. The diff is quarantined once no other archive needs it. */
  void markRejected(SpooledDiff diff, String archive, Collection<String> archives)
      throws IOException {
    locked(() -> diffs.contains(diff.id()) && unwanted.add(diff.id()));
    markDelivered(diff, archive, archives);
  }

  private enum DiffDisposition {
    KEEP,
    DELETE,
    QUARANTINE
  }

  private DiffDisposition disposition(
      SpooledDiff diff, String archive, Collection<String> archives) {
    try (var _ = lock.acquire()) {
      DiffId id = diff.id();
      if (!diffs.contains(id)) return DiffDisposition.KEEP;
      ArchiveQueue archiveQueue = recipient(archive);
      if (archiveQueue.settled.add(id)) archiveQueue.settledBytes += diff.fileBytes();
      Set<String> missing = new TreeSet<>(archives);
      missing.addAll(diff.archives());
      missing.removeIf(candidate -> recipient(candidate).settled.contains(id));
      laggingArchives.addAll(missing);
      if (!missing.isEmpty()) return DiffDisposition.KEEP;
      return unwanted.contains(id) ? DiffDisposition.QUARANTINE : DiffDisposition.DELETE;
    }
  }

  /** The archive's new bookmark, if it is time to write one. */
  private Optional<DiffId> dueBookmark(String archive, DiffId acknowledged) {
    try (var _ = lock.acquire()) {
      ArchiveQueue archiveQueue = recipient(archive);
      if (archiveQueue.bookmarked.contains(acknowledged)
          || ++archiveQueue.sinceBookmark < BOOKMARK_INTERVAL) return Optional.empty();
      archiveQueue.sinceBookmark = 0;
      return archiveQueue.oldestMissing().or(() -> Optional.of(acknowledged));
    }
  }

  /** Called when the diff's files are damaged: this proxy cannot deliver it to any archive. */
  void markLost(DiffId id, String reason) throws IOException {
    try (var _ = changeLock.acquire()) {
      if (!locked(() -> diffs.contains(id))) return;
      long foundBytes = files.quarantineDamaged(id, reason);
      // Count the loss first, so that no other thread mistakes the missing diff for a delivered
      // one.
      lostCount.incrementAndGet();
      remove(id, locked(() -> recent.containsKey(id) ? recent.get(id).fileBytes() : foundBytes));
    }
  }

  /** Number of diffs lost since this process started. */
  int lostCount() {
    return lostCount.get();
  }

  private void remove(DiffId id, long fileBytes) {
    failureTracker.recordSuccess(id);
    try (var _ = lock.acquire()) {
      diffs.remove(id);
      recent.remove(id);
      unwanted.remove(id);
      for (ArchiveQueue archiveQueue : recipients.values()) {
        archiveQueue.requeue(id, fileBytes);
        archiveQueue.bookmarked.remove(id);
      }
      // A damaged file's size may be wrong, so reset the total when the spool is empty.
      long gone = diffs.isEmpty() ? bytes : Math.min(bytes, fileBytes);
      bytes -= gone;
      removedBytes += gone;
      if (!diffs.isEmpty()) return;
      laggingArchives.clear();
      recipients.values().forEach(archiveQueue -> archiveQueue.sinceBookmark = 0);
    }
    files.deleteBookmarks();
  }

  /**
   * Called when the diff's files could not be deleted. The diff is offered again, and the archive's
   * answer triggers another attempt.
   */
  private void offerAgain(SpooledDiff diff, String archive) {
    try (var _ = lock.acquire()) {
      recipient(archive).requeue(diff.id(), diff.fileBytes());
    }
  }

  /**
   * The gid up to which all archives have the session's log, unless diffs were {@link #markLost}.
   */
  long archivedUpTo(int session, long receivedGid) {
    return locked(() ->
        diffs.first(session).map(id -> Math.min(id.gid() - 1, receivedGid)).orElse(receivedGid));
  }

  int count() {
    return locked(diffs::size);
  }

  void sampleGrowth(FillForecast forecast) {
    try (var _ = lock.acquire()) {
      forecast.addSample(bytes + removedBytes, removedBytes, time.nanoTime());
    }
  }

  long bytes() {
    return locked(() -> bytes);
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.acquire()) {
      return action.get();
    }
  }
}
