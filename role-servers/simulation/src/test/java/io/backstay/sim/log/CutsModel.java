package io.backstay.sim.log;

import io.backstay.model.Cut;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogSession;
import io.backstay.sim.Violation;
import io.backstay.storage.log.LogHistory;
import io.backstay.storage.log.LogPosition;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wlog.SessionUuid;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The reported sessions and cuts. They survive any process exit or crash (rules M1, M2). Their log
 * also survives until it is released or discarded, which must be recorded (rules L4, L6).
 */
final class CutsModel {
  /**
   * @param floor earliest possible moment of the cut: all requests up to it had been acknowledged
   *     when the cut was requested
   * @param ceiling latest possible moment of the cut: no later requests had been made when the cut
   *     existed
   */
  private record Known(Cut cut, boolean notified, long floor, long ceiling) {}

  /** A requested session, which may or may not start. */
  private record Asked(
      int number, Optional<SessionUuid> uuid, Optional<Long> firstGid, long floor) {
    boolean is(LogSession session) {
      return number == session.number()
          && firstGid.equals(session.firstGid())
          && (uuid.isEmpty() || uuid.get().equals(session.uuid()));
    }
  }

  private final VolumeHistory history;
  private final Circumstances circumstances;
  private final Map<Long, Known> cuts = new HashMap<>();
  private final List<Asked> asked = new ArrayList<>();
  private Optional<LogSession> session = Optional.empty();
  private long greatestGid = -1;
  private long greatestLsid;
  private long released;
  private boolean givenUp;
  private long sessionFloor;
  private int polls;
  private int snapshots;
  private int sessions;
  private int overflows;

  CutsModel(VolumeHistory history, Circumstances circumstances) {
    this.history = history;
    this.circumstances = circumstances;
  }

  int snapshots() {
    return snapshots;
  }

  int sessions() {
    return sessions;
  }

  int overflows() {
    return overflows;
  }

  long greatestGid() {
    return greatestGid;
  }

  long floorOf(Cut cut) {
    see(cut);
    return cuts.get(cut.gid()).floor;
  }

  long ceilingOf(Cut cut) {
    see(cut);
    return cuts.get(cut.gid()).ceiling;
  }

  // ---- requests and answers

  void askSession(int number, SessionUuid uuid, long firstGid) {
    asked.add(new Asked(number, Optional.of(uuid), Optional.of(firstGid), history.flushing()));
  }

  void askReset(int number) {
    asked.add(new Asked(number, Optional.empty(), Optional.empty(), history.flushing()));
  }

  /**
   * Adds a cut from an answer.
   *
   * @param floor the acknowledged moment at the time of the request
   */
  void notified(Cut cut, boolean explicit, Optional<String> label, long floor) {
    if (cut.explicit() != explicit || !cut.label().equals(label))
      throw new Violation("M1", "asked for a cut with label %s, got %s".formatted(label, cut));
    if (cuts.containsKey(cut.gid()) && cuts.get(cut.gid()).notified)
      throw new Violation("M1", "two answers have " + cut);
    see(cut);
    Known seen = cuts.get(cut.gid());
    cuts.put(cut.gid(), new Known(cut, true, Math.max(floor, seen.floor), seen.ceiling));
    history.flushed(floor);
    if (explicit) snapshots++;
  }

  /** The archive has the log up to this cut. */
  void releases(Cut cut) {
    if (session.isPresent() && session.get().number() == cut.session())
      released = Math.max(released, cut.lsid());
  }

  // ---- checks

  /** Checks the volume's own reports, at any time. */
  void poll(LoggedVolume volume) {
    int mine = ++polls;
    LogPosition before = volume.position();
    LogHistory now = volume.history();
    LogPosition after = volume.position();
    // A later check has started meanwhile.
    if (mine != polls) return;
    take(now.session());
    for (Cut cut : now.cuts()) {
      see(cut);
      if (cut.lsid() > after.durable())
        throw new Violation("M1", "%s is not durable yet: %s".formatted(cut, after));
    }
    requireOrder(now);
    requireAll(now);
    requireLog(now, before);
    greatestLsid = Math.max(greatestLsid, before.durable());
  }

  private void take(LogSession found) {
    if (session.isPresent() && session.get().equals(found)) return;
    if (session.isPresent()) {
      if (found.number() <= session.get().number())
        throw new Violation("M2", "session %s after %s".formatted(found, session.get()));
      if (found.firstLsid() < greatestLsid)
        throw new Violation("M2", "%s begins below lsid %d".formatted(found, greatestLsid));
    }
    Optional<Asked> wish = asked.stream().filter(one -> one.is(found)).findFirst();
    if (session.isPresent() && wish.isEmpty())
      throw new Violation("M2", "nobody asked for " + found);
    if (found.firstGid().orElse(Long.MAX_VALUE) <= greatestGid)
      throw new Violation("M2", "%s, gid %d was given before".formatted(found, greatestGid));
    if (session.isPresent()) sessions++;
    session = Optional.of(found);
    asked.removeIf(one -> one.number <= found.number());
    released = found.firstLsid();
    greatestLsid = Math.max(greatestLsid, found.firstLsid());
    givenUp = false;
    // When a session starts, all acknowledged writes are on the data device.
    sessionFloor = wish.map(Asked::floor).orElse(0L);
    history.flushed(sessionFloor);
  }

  /** Adds a cut of the current or an earlier session. */
  private void see(Cut cut) {
    Known known = cuts.get(cut.gid());
    if (known != null && !known.cut.equals(cut))
      throw new Violation("M1", "%s was %s".formatted(cut, known.cut));
    if (known != null) return;
    boolean first =
        session.flatMap(LogSession::firstGid).filter(gid -> gid == cut.gid()).isPresent();
    cuts.put(cut.gid(), new Known(cut, false, first ? sessionFloor : 0, history.asked()));
    greatestGid = Math.max(greatestGid, cut.gid());
    greatestLsid = Math.max(greatestLsid, cut.lsid());
  }

  private void requireOrder(LogHistory now) {
    Cut last = null;
    for (Cut cut : now.cuts()) {
      if (cut.session() != now.session().number())
        throw new Violation("M2", "%s in %s".formatted(cut, now.session()));
      if (last != null
          && (cut.lsid() < last.lsid() || cut.toSteadyTime().isBefore(last.toSteadyTime())))
        throw new Violation("M4", "%s after %s".formatted(cut, last));
      boolean next = last == null || cut.gid() == last.gid() + 1;
      if (!next && now.isProtected()) throw new Violation("M1", "%s after %s".formatted(cut, last));
      if (next && last != null && cut.lsid() - last.lsid() > circumstances.blocksBetweenCuts())
        throw new Violation("M1", "too much log between %s and %s".formatted(last, cut));
      last = cut;
    }
  }

  /** All known cuts must exist, except those that are no longer needed. */
  private void requireAll(LogHistory now) {
    LogSession here = now.session();
    for (Known known : cuts.values()) {
      Cut cut = known.cut;
      if (cut.session() != here.number() || now.cuts().contains(cut)) continue;
      boolean isNewest = cut.gid() == greatestGid;
      boolean needed = now.isProtected() ? cut.lsid() >= released : cut.explicit();
      if (isNewest || needed && cut.lsid() >= released)
        throw new Violation("6", "%s is lost; there are %s".formatted(cut, now));
    }
    if (here.firstGid().isPresent() && now.cuts().isEmpty())
      throw new Violation("M2", "%s has no cut".formatted(here));
  }

  private void requireLog(LogHistory now, LogPosition at) {
    if (now.session().isLocal()) return;
    if (now.discarded().isPresent()) {
      if (circumstances.onFull() == LogFullPolicy.BLOCK)
        throw new Violation("L6", "the log was discarded, but writers should wait: " + now);
      if (now.discarded().get().sentUpTo() > released)
        throw new Violation("L6", "%s, sent was up to %d only".formatted(now, released));
      if (!givenUp) overflows++;
      givenUp = true;
      return;
    }
    if (givenUp)
      throw new Violation("L6", "the log was discarded, but this is not recorded any more: " + now);
    if (at.oldest() > released)
      throw new Violation(
          "4",
          "log is kept from %d on, but was released only up to %d"
              .formatted(at.oldest(), released));
  }

  /** After a start, no size-triggered cut may be missing (rule M1). */
  void requireSizeCuts(LoggedVolume volume) {
    LogHistory now = volume.history();
    if (!now.isProtected()) return;
    long since = volume.position().durable() - now.cuts().getLast().lsid();
    if (since >= circumstances.cutBytes() / 4096)
      throw new Violation("M1", "%d blocks of log after the last of %s".formatted(since, now));
  }
}
