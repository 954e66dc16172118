package io.backstay.storage.log;

import io.backstay.model.Cut;
import io.backstay.model.LogSession;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.storage.log.CutsFileEntry.LogDiscarded;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The session of a volume's log and its cuts. A cut is visible to others only after it is durable
 * in {@link CutsFile}.
 *
 * <p>The newest cut is always kept, even if it belongs to an earlier session, because gids are
 * never reused. Other cuts of the current session are kept until their log is released. If the log
 * was lost, the newest snapshots are kept until the next session begins.
 */
final class CutStore {
  private final CloseableLock lock = new CloseableLock();
  private final CutsFile file;
  private final RandomGenerator random;
  private LogSession session;
  private Optional<Cut> newest = Optional.empty();
  private Optional<LogDiscarded> overflow = Optional.empty();
  private RetainedCuts retained;
  private Optional<Duration> clockAdjustment = Optional.empty();
  private Optional<TailMemory> tail = Optional.empty();

  /** A pending cut, which gets the next gid when recorded. Times come from {@link SteadyClock}. */
  record CutSpec(
      long lsid,
      Instant time,
      Optional<Instant> firstWrite,
      boolean explicit,
      Optional<String> label,
      Optional<String> operation,
      long volumeBytes) {}

  private CutStore(CutsFile file, RandomGenerator random) {
    this.file = file;
    this.random = random;
    this.retained = new RetainedCuts(file);
  }

  /** Creates the cuts file for a new volume, which starts in a local session. */
  static void create(Directory directory, SessionUuid uuid, long lsid) throws IOException {
    CutsFile file = new CutsFile(directory);
    file.rewrite(sink ->
        sink.accept(
            CutsFileEntry.ofSessionStart(
                new LogSession(0, uuid, Optional.empty(), lsid), Optional.empty())));
    file.abandonFile();
  }

  /**
   * Reads and rewrites the existing file, because the previous process may not have synced it
   * successfully. Throws an IOException if the file is damaged.
   *
   * @param random generates the marks of new cuts
   */
  static CutStore open(Directory directory, RandomGenerator random) throws IOException {
    CutsFile file = new CutsFile(directory);
    CutStore cuts = new CutStore(file, random);
    long entries = file.read(cuts::apply);
    if (cuts.session == null) throw new IOException("the cuts file contains no session");
    if (entries > 1 || file.isTruncated()) file.rewrite(cuts::writeAll);
    file.abandonFile();
    return cuts;
  }

  /**
   * Whether the last entry was incomplete or damaged. After a power loss or a write that was
   * interrupted, for example by a full disk, the entry was never used. Otherwise the file is
   * damaged, and other servers may know the lost cut.
   */
  boolean isTruncated() {
    return file.isTruncated();
  }

  /**
   * From now on, each unfinished write is marked in the given tail. An earlier mark is cleared,
   * because {@link #open} has removed any incomplete entry.
   */
  void trackWritesIn(TailMemory memory) {
    try (var _ = lock.acquire()) {
      memory.clearFlushMark(TailMemory.UnconfirmedFlushFlag.CUTS);
      tail = Optional.of(memory);
    }
  }

  private void apply(CutsFileEntry entry) {
    entry
        .session()
        .ifPresent(begun -> {
          session = begun;
          overflow = Optional.empty();
          retained = new RetainedCuts(file);
        });
    entry.allCuts().forEach(this::apply);
    if (entry.overflow().isEmpty()) return;
    overflow = entry.overflow();
    retained.dropPaged();
  }

  private void apply(Cut cut) {
    newest = Optional.of(cut);
    if (session != null && cut.session() == session.number()) retained.add(cut);
  }

  /** Writes all of these entries or none. */
  private void persist(List<CutsFileEntry> entries) throws IOException {
    CutsFileEntry first = entries.getFirst();
    tail.ifPresent(memory -> memory.setFlushMark(TailMemory.UnconfirmedFlushFlag.CUTS));
    if (file.needsRewrite(retained.count()) || entries.size() > 1) {
      // Starting a session or recording an overflow must succeed even if old cuts are unreadable.
      boolean endsLog = first.session().isPresent() || first.overflow().isPresent();
      file.rewrite(sink -> {
        if (endsLog) writeAll(sink, retained.withoutPaged());
        else writeAll(sink);
        for (CutsFileEntry entry : entries) sink.accept(entry);
      });
    } else {
      file.append(first);
    }
    tail.ifPresent(memory -> memory.clearFlushMark(TailMemory.UnconfirmedFlushFlag.CUTS));
    entries.forEach(this::apply);
  }

  /** Writes all current entries in an order that allows them to be read back. */
  private void writeAll(CutsFile.EntrySink sink) throws IOException {
    writeAll(sink, retained);
  }

  private void writeAll(CutsFile.EntrySink sink, RetainedCuts cuts) throws IOException {
    if (newest.isPresent() && newest.get().session() != session.number())
      sink.accept(CutsFileEntry.cut(newest.get()));
    sink.accept(CutsFileEntry.ofSessionStart(session, cuts.oldest()));
    cuts.writeAllButOldest(sink);
    if (overflow.isPresent()) sink.accept(CutsFileEntry.overflow(overflow.get()));
  }

  LogSession session() {
    return locked(() -> session);
  }

  /** Whether log data is being retained for an archive. If not, no cuts are made. */
  boolean isRetainingLog() {
    return locked(() -> !session.isLocal() && overflow.isEmpty());
  }

  Optional<Cut> newest() {
    return locked(() -> newest.filter(cut -> cut.session() == session.number()));
  }

  /** The oldest stored cut of this session. Its log is also kept. */
  Optional<Cut> oldest() {
    return locked(() -> retained.oldest());
  }

  /** The cut of this session that follows the given cut. */
  Optional<Cut> nextAfter(Cut cut) throws IOException {
    try (var _ = lock.acquire()) {
      return cut.session() == session.number() ? retained.find(cut.gid() + 1) : Optional.empty();
    }
  }

  /**
   * The snapshot made for this operation. Only recent cuts are searched, because an interrupted
   * operation retries immediately.
   */
  Optional<Cut> findByOperation(String operation) {
    return locked(() ->
        retained.recent().stream()
            .filter(cut -> cut.operation().equals(Optional.of(operation)))
            .findFirst());
  }

  /** Whether another server's cut is newer than ours, or differs from our cut with that gid. */
  boolean isNewerOrDivergent(Cut known) throws IOException {
    try (var _ = lock.acquire()) {
      if (session.isLocal() || known.session() != session.number())
        return !session.isLocal() && known.session() > session.number();
      Cut last = newest.orElseThrow();
      // If later cuts were sent, only the cuts file was rolled back; log and data are current.
      if (overflow.filter(mark -> mark.keptUpTo() > last.lsid()).isPresent()) return false;
      return known.gid() > last.gid()
          || retained
              .find(known.gid())
              .filter(cut -> !cut.hasFingerprint(known.fingerprint()))
              .isPresent();
    }
  }

  /** The newest cut across all sessions. */
  Optional<Cut> newestOfAnySession() {
    return locked(() -> newest);
  }

  /** Sets the total wall-clock adjustment to record with later cuts. */
  void setClockAdjustment(Duration far) {
    locked(() -> clockAdjustment = Optional.of(far).filter(duration -> !duration.isZero()));
  }

  /** Whether the clock adjustment has changed since the newest cut. */
  boolean hasNewClockAdjustment() {
    return locked(() -> newest.filter(cut -> !cut.clockSet().equals(clockAdjustment)).isPresent());
  }

  Optional<Long> lastGid() {
    return locked(() -> newest.map(Cut::gid));
  }

  LogSessionStatus sessionStatus() {
    return locked(() ->
        new LogSessionStatus(
            session,
            retained.recent(),
            retained.count(),
            overflow.map(mark ->
                new LogSessionStatus.DiscardedLog(
                    mark.keptUpTo(), mark.time(), mark.rolledBack()))));
  }

  int count() {
    return locked(() -> retained.count());
  }

  /** Present if the session's log was discarded. Unsent cuts can then never be restored. */
  Optional<LogDiscarded> overflow() {
    return locked(() -> overflow);
  }

  /**
   * Records cuts in order. They become visible to others only once durable, and are durable on
   * return.
   *
   * @return the cuts with their gids; after a failure, none of them is valid
   */
  List<Cut> record(List<CutSpec> wanted) throws IOException {
    try (var _ = lock.acquire()) {
      if (session.isLocal() || overflow.isPresent())
        throw new IllegalStateException("session %d cannot have cuts".formatted(session.number()));
      List<Cut> made = new ArrayList<>();
      Cut last = newest.orElseThrow();
      for (CutSpec cut : wanted) {
        if (cut.lsid < last.lsid())
          throw new IllegalArgumentException(
              "a cut at lsid %d cannot follow the one at %d".formatted(cut.lsid, last.lsid()));
        last =
            new Cut(
                session.number(),
                cut.lsid,
                last.gid() + 1,
                toWallTime(
                    cut.time.isBefore(last.removeClockCorrections())
                        ? last.removeClockCorrections()
                        : cut.time),
                cut.firstWrite.map(this::toWallTime),
                cut.explicit,
                cut.label,
                cut.operation,
                Optional.of(cut.volumeBytes),
                clockAdjustment,
                Optional.of(random.nextInt()));
        made.add(last);
      }
      persist(
          made.size() <= CutsFileEntry.CUTS_MAX
              ? List.of(CutsFileEntry.ofCuts(made))
              : made.stream().map(CutsFileEntry::cut).toList());
      return made;
    }
  }

  /** Converts a {@link SteadyClock} time to wall-clock time, for display. */
  private Instant toWallTime(Instant steady) {
    return steady.plus(clockAdjustment.orElse(Duration.ZERO));
  }

  /**
   * Starts the next session and, unless it is local, records its first cut. Durable when this
   * returns.
   *
   * @param next the next session; its log starts at its first lsid
   */
  void beginSession(LogSession next, Instant time) throws IOException {
    try (var _ = lock.acquire()) {
      if (next.number() <= session.number()
          || next.firstGid().orElse(Long.MAX_VALUE) <= lastGid().orElse(-1L))
        throw new IllegalArgumentException(
            "session %d from gid %s cannot follow session %d with gid %s"
                .formatted(next.number(), next.firstGid(), session.number(), lastGid()));
      Optional<Cut> first =
          next.firstGid()
              .map(gid ->
                  new Cut(
                      next.number(),
                      next.firstLsid(),
                      gid,
                      toWallTime(
                          newest
                              .map(Cut::removeClockCorrections)
                              .filter(time::isBefore)
                              .orElse(time)),
                      Optional.empty(),
                      false,
                      Optional.empty(),
                      Optional.empty(),
                      Optional.empty(),
                      clockAdjustment,
                      Optional.of(random.nextInt())));
      persist(List.of(CutsFileEntry.ofSessionStart(next, first)));
    }
  }

  /**
   * Records that the log of this session is discarded. Durable when this returns.
   *
   * @param sentUpTo lsid; later cuts were not sent and can never be restored
   */
  void recordOverflow(long sentUpTo, Instant time) throws IOException {
    discardLog(new LogDiscarded(session.number(), sentUpTo, time, Optional.empty()));
  }

  /**
   * Like {@link #overflow}, but for a log that was rolled back to an older state.
   *
   * @param found describes how much of that session's log exists on other servers
   */
  void markRolledBack(int number, String found, Instant time) throws IOException {
    if (session().number() != number)
      throw new IOException("another session started in the meantime");
    long sentUpTo = oldest().map(Cut::lsid).orElse(0L);
    discardLog(new LogDiscarded(number, sentUpTo, time, Optional.of(found)));
  }

  private void discardLog(LogDiscarded mark) throws IOException {
    try (var _ = lock.acquire()) {
      persist(List.of(CutsFileEntry.overflow(mark)));
      retained.retainIf(cut -> cut.explicit() || cut.equals(newest.orElseThrow()));
    }
  }

  /** Removes the cuts before this lsid, except the newest. Their log was sent and released. */
  void removeBelow(long oldest) throws IOException {
    try (var _ = lock.acquire()) {
      retained.removeBelow(oldest);
    }
  }

  void close() {
    locked(() -> {
      file.abandonFile();
      return true;
    });
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.acquire()) {
      return action.get();
    }
  }
}
