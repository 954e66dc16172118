package io.backstay.log;

import io.backstay.log.CutsEntry.Overflow;
import io.backstay.model.Cut;
import io.backstay.model.Session;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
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
 * The session of a volume's log and its cuts (rules M1, M2). A cut is visible to others only after
 * it is durable in {@link CutsFile}.
 *
 * <p>The newest cut is always kept, even if it belongs to an earlier session, because gids are
 * never reused. Other cuts of the current session are kept as long as their log. If their log was
 * lost, the newest snapshots are kept until the next session begins.
 */
final class Cuts {
  private final Guard lock = new Guard();
  private final CutsFile file;
  private final RandomGenerator random;
  private Session session;
  private Optional<Cut> newest = Optional.empty();
  private Optional<Overflow> overflow = Optional.empty();
  private KeptCuts kept;
  private Optional<Duration> clockSet = Optional.empty();

  /**
   * A cut that will be recorded and gets the next gid. Its times are those of {@link SteadyClock}.
   */
  record Wanted(
      long lsid,
      Instant time,
      Optional<Instant> firstWrite,
      boolean explicit,
      Optional<String> label,
      Optional<String> operation,
      long volumeBytes) {}

  private Cuts(CutsFile file, RandomGenerator random) {
    this.file = file;
    this.random = random;
    this.kept = new KeptCuts(file);
  }

  /** Creates the file of a new volume, in its local session. */
  static void create(Directory directory, SessionUuid uuid, long lsid) throws IOException {
    CutsFile file = new CutsFile(directory);
    file.publish(sink ->
        sink.take(CutsEntry.begin(new Session(0, uuid, Optional.empty(), lsid), Optional.empty())));
    file.giveUp();
  }

  /**
   * Reads the file of an earlier process, and writes it again: that process may have died or failed
   * during a sync. Damage is an IOException.
   *
   * @param random for the marks of new cuts
   */
  static Cuts open(Directory directory, RandomGenerator random) throws IOException {
    CutsFile file = new CutsFile(directory);
    Cuts cuts = new Cuts(file, random);
    long entries = file.read(cuts::take);
    if (cuts.session == null) throw new IOException("the file of cuts names no session");
    if (entries > 1) file.publish(cuts::writeAll);
    file.giveUp();
    return cuts;
  }

  /**
   * Whether the last entry was incomplete or damaged. After a loss of power, that is normal: nobody
   * has used this entry. If only the process died, the file was damaged, and others may know the
   * cut.
   */
  boolean hasLostItsEnd() {
    return file.hasLostItsEnd();
  }

  private void take(CutsEntry entry) {
    entry
        .session()
        .ifPresent(begun -> {
          session = begun;
          overflow = Optional.empty();
          kept = new KeptCuts(file);
        });
    entry.allCuts().forEach(this::take);
    if (entry.overflow().isEmpty()) return;
    overflow = entry.overflow();
    kept.forgetPaged();
  }

  private void take(Cut cut) {
    newest = Optional.of(cut);
    if (session != null && cut.session() == session.number()) kept.add(cut);
  }

  /** Writes all of these entries or none. */
  private void durable(List<CutsEntry> entries) throws IOException {
    CutsEntry first = entries.getFirst();
    if (file.wantsPublishing(kept.count()) || entries.size() > 1) {
      // A new session or an overflow needs no old cuts. So they work even if those are unreadable.
      boolean endsLog = first.session().isPresent() || first.overflow().isPresent();
      file.publish(sink -> {
        if (endsLog) writeAll(sink, kept.withoutPaged());
        else writeAll(sink);
        for (CutsEntry entry : entries) sink.take(entry);
      });
    } else {
      file.append(first);
    }
    entries.forEach(this::take);
  }

  /** Writes all current entries, in an order in which they can be read again. */
  private void writeAll(CutsFile.Sink sink) throws IOException {
    writeAll(sink, kept);
  }

  private void writeAll(CutsFile.Sink sink, KeptCuts cuts) throws IOException {
    if (newest.isPresent() && newest.get().session() != session.number())
      sink.take(CutsEntry.cut(newest.get()));
    sink.take(CutsEntry.begin(session, cuts.oldest()));
    cuts.writeAllButOldest(sink);
    if (overflow.isPresent()) sink.take(CutsEntry.overflow(overflow.get()));
  }

  Session session() {
    return locked(() -> session);
  }

  /** Whether log is kept for an archive, so that cuts are made. */
  boolean isProtecting() {
    return locked(() -> !session.isLocal() && overflow.isEmpty());
  }

  /** The newest cut of this session. */
  Optional<Cut> newest() {
    return locked(() -> newest.filter(cut -> cut.session() == session.number()));
  }

  /** The oldest stored cut of this session. Its log is also kept. */
  Optional<Cut> oldest() {
    return locked(() -> kept.oldest());
  }

  /** The cut of this session with the next gid. */
  Optional<Cut> after(Cut cut) throws IOException {
    try (var _ = lock.hold()) {
      return cut.session() == session.number() ? kept.find(cut.gid() + 1) : Optional.empty();
    }
  }

  /**
   * The snapshot that was made for this operation, if it is a recent one. An interrupted operation
   * asks again at once.
   */
  Optional<Cut> madeBy(String operation) {
    return locked(() ->
        kept.recent().stream()
            .filter(cut -> cut.operation().equals(Optional.of(operation)))
            .findFirst());
  }

  /**
   * Whether another server has a cut that this log lacks: a newer one, or a different one with the
   * same gid.
   */
  boolean lacks(Cut known) throws IOException {
    try (var _ = lock.hold()) {
      if (session.isLocal() || known.session() != session.number())
        return !session.isLocal() && known.session() > session.number();
      Cut last = newest.orElseThrow();
      // In this case, only this file is an older copy, and not the log and the data.
      if (overflow.filter(mark -> mark.keptUpTo() > last.lsid()).isPresent()) return false;
      return known.gid() > last.gid()
          || kept.find(known.gid()).filter(cut -> !cut.hasMark(known.mark())).isPresent();
    }
  }

  /** The newest cut of all sessions. */
  Optional<Cut> last() {
    return locked(() -> newest);
  }

  /** Sets the total change of the wall clock that is recorded with later cuts (rule M4). */
  void clockIsSet(Duration far) {
    locked(() -> clockSet = Optional.of(far).filter(it -> !it.isZero()));
  }

  /** Whether the change of the clock differs from that in the newest cut. */
  boolean isClockNews() {
    return locked(() -> newest.filter(cut -> !cut.clockSet().equals(clockSet)).isPresent());
  }

  /** Greatest gid that was ever issued. */
  Optional<Long> lastGid() {
    return locked(() -> newest.map(Cut::gid));
  }

  LogHistory history() {
    return locked(() ->
        new LogHistory(
            session,
            kept.recent(),
            kept.count(),
            overflow.map(
                mark -> new LogHistory.GivenUp(mark.keptUpTo(), mark.time(), mark.putBack()))));
  }

  int count() {
    return locked(() -> kept.count());
  }

  /** Set if the session's log was discarded: cuts that had not been sent can never be restored. */
  Optional<Overflow> overflow() {
    return locked(() -> overflow);
  }

  /**
   * Records cuts, in order. They are durable when this returns, and not visible to others before.
   *
   * @return the cuts with their gids; after a failure, none of them counts
   */
  List<Cut> record(List<Wanted> wanted) throws IOException {
    try (var _ = lock.hold()) {
      if (session.isLocal() || overflow.isPresent())
        throw new IllegalStateException(
            "cuts in session %d, which has none".formatted(session.number()));
      List<Cut> made = new ArrayList<>();
      Cut last = newest.orElseThrow();
      for (Wanted one : wanted) {
        if (one.lsid < last.lsid())
          throw new IllegalArgumentException(
              "a cut at lsid %d behind that at %d".formatted(one.lsid, last.lsid()));
        last =
            new Cut(
                session.number(),
                one.lsid,
                last.gid() + 1,
                shown(one.time.isBefore(last.steady()) ? last.steady() : one.time),
                one.firstWrite.map(this::shown),
                one.explicit,
                one.label,
                one.operation,
                Optional.of(one.volumeBytes),
                clockSet,
                Optional.of(random.nextInt()));
        made.add(last);
      }
      durable(
          made.size() <= CutsEntry.CUTS_MAX
              ? List.of(CutsEntry.cuts(made))
              : made.stream().map(CutsEntry::cut).toList());
      return made;
    }
  }

  /** Converts a time of {@link SteadyClock} to the wall clock, which people know. */
  private Instant shown(Instant steady) {
    return steady.plus(clockSet.orElse(Duration.ZERO));
  }

  /**
   * Begins the next session, with its first cut unless it is local. Durable when this returns.
   *
   * @param next the next session; its log begins at its first lsid
   */
  void begin(Session next, Instant time) throws IOException {
    try (var _ = lock.hold()) {
      if (next.number() <= session.number()
          || next.firstGid().orElse(Long.MAX_VALUE) <= lastGid().orElse(-1L))
        throw new IllegalArgumentException(
            "session %d from gid %s after session %d with gid %s"
                .formatted(next.number(), next.firstGid(), session.number(), lastGid()));
      Optional<Cut> first =
          next.firstGid()
              .map(gid ->
                  new Cut(
                      next.number(),
                      next.firstLsid(),
                      gid,
                      shown(newest.map(Cut::steady).filter(time::isBefore).orElse(time)),
                      Optional.empty(),
                      false,
                      Optional.empty(),
                      Optional.empty(),
                      Optional.empty(),
                      clockSet,
                      Optional.of(random.nextInt())));
      durable(List.of(CutsEntry.begin(next, first)));
    }
  }

  /**
   * Records that the log of this session is discarded (rule L6). Durable when this returns.
   *
   * @param sentUpTo lsid; later cuts were not sent and can never be restored
   */
  void overflow(long sentUpTo, Instant time) throws IOException {
    giveUp(new Overflow(session.number(), sentUpTo, time, Optional.empty()));
  }

  /**
   * As {@link #overflow}, for a log that lacks a part that others have (rule P3).
   *
   * @param found the part of that session that others have, in words
   */
  void putBack(int number, String found, Instant time) throws IOException {
    if (session().number() != number) throw new IOException("another session began meanwhile");
    long sentUpTo = oldest().map(Cut::lsid).orElse(0L);
    giveUp(new Overflow(number, sentUpTo, time, Optional.of(found)));
  }

  private void giveUp(Overflow mark) throws IOException {
    try (var _ = lock.hold()) {
      durable(List.of(CutsEntry.overflow(mark)));
      kept.keepOnly(cut -> cut.explicit() || cut.equals(newest.orElseThrow()));
    }
  }

  /**
   * Removes the cuts before this lsid, because their log was sent and is not kept any more. The
   * newest cut stays.
   */
  void forgetBelow(long oldest) throws IOException {
    try (var _ = lock.hold()) {
      kept.forgetBelow(oldest);
    }
  }

  void close() {
    locked(() -> {
      file.giveUp();
      return true;
    });
  }

  private <T> T locked(Supplier<T> action) {
    try (var _ = lock.hold()) {
      return action.get();
    }
  }
}
