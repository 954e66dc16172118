package io.backstay.sim.log;

import io.backstay.model.Cut;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogSession;
import io.backstay.sim.InvariantViolation;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LogWatermarks;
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
  private record KnownCut(Cut cut, boolean reported, long floor, long ceiling) {}

  /** A requested session, which may or may not start. */
  private record RequestedSession(
      int number, Optional<SessionUuid> uuid, Optional<Long> firstGid, long floor) {
    boolean matches(LogSession session) {
      return number == session.number()
          && firstGid.equals(session.firstGid())
          && (uuid.isEmpty() || uuid.get().equals(session.uuid()));
    }
  }

  private final VolumeHistory history;
  private final LogWorldConfig worldConfig;
  private final Map<Long, KnownCut> cuts = new HashMap<>();
  private final List<RequestedSession> asked = new ArrayList<>();
  private Optional<LogSession> session = Optional.empty();
  private long greatestGid = -1;
  private long greatestLsid;
  private long released;
  private boolean discarded;
  private long sessionFloor;
  private int checks;
  private int snapshots;
  private int sessions;
  private int overflows;

  CutsModel(VolumeHistory history, LogWorldConfig worldConfig) {
    this.history = history;
    this.worldConfig = worldConfig;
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
    recordCut(cut);
    return cuts.get(cut.gid()).floor;
  }

  long ceilingOf(Cut cut) {
    recordCut(cut);
    return cuts.get(cut.gid()).ceiling;
  }

  // ---- requests and answers

  void onSessionRequested(int number, SessionUuid uuid, long firstGid) {
    asked.add(
        new RequestedSession(
            number, Optional.of(uuid), Optional.of(firstGid), history.acknowledgedMoment()));
  }

  void onResetRequested(int number) {
    asked.add(
        new RequestedSession(
            number, Optional.empty(), Optional.empty(), history.acknowledgedMoment()));
  }

  /**
   * Adds a cut from an answer.
   *
   * @param floor the acknowledged moment at the time of the request
   */
  void recordReportedCut(Cut cut, boolean explicit, Optional<String> label, long floor) {
    if (cut.explicit() != explicit || !cut.label().equals(label))
      throw new InvariantViolation(
          "M1", "asked for a cut with label %s, got %s".formatted(label, cut));
    if (cuts.containsKey(cut.gid()) && cuts.get(cut.gid()).reported)
      throw new InvariantViolation("M1", "two answers have " + cut);
    recordCut(cut);
    KnownCut seen = cuts.get(cut.gid());
    cuts.put(cut.gid(), new KnownCut(cut, true, Math.max(floor, seen.floor), seen.ceiling));
    history.onFlushed(floor);
    if (explicit) snapshots++;
  }

  /** The archive has the log up to this cut. */
  void recordRelease(Cut cut) {
    if (session.isPresent() && session.get().number() == cut.session())
      released = Math.max(released, cut.lsid());
  }

  // ---- checks

  /** Checks the volume's own reports, at any time. */
  void check(LoggedVolume volume) {
    int mine = ++checks;
    LogWatermarks before = volume.logWatermarks();
    LogSessionStatus now = volume.sessionStatus();
    LogWatermarks after = volume.logWatermarks();
    // A later check has started meanwhile.
    if (mine != checks) return;
    take(now.session());
    for (Cut cut : now.cuts()) {
      recordCut(cut);
      if (cut.lsid() > after.durable())
        throw new InvariantViolation("M1", "%s is not durable yet: %s".formatted(cut, after));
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
        throw new InvariantViolation("M2", "session %s after %s".formatted(found, session.get()));
      if (found.firstLsid() < greatestLsid)
        throw new InvariantViolation(
            "M2", "%s begins below lsid %d".formatted(found, greatestLsid));
    }
    Optional<RequestedSession> wish =
        asked.stream().filter(asked -> asked.matches(found)).findFirst();
    if (session.isPresent() && wish.isEmpty())
      throw new InvariantViolation("M2", "nobody asked for " + found);
    if (found.firstGid().orElse(Long.MAX_VALUE) <= greatestGid)
      throw new InvariantViolation(
          "M2", "%s, gid %d was given before".formatted(found, greatestGid));
    if (session.isPresent()) sessions++;
    session = Optional.of(found);
    asked.removeIf(asked -> asked.number <= found.number());
    released = found.firstLsid();
    greatestLsid = Math.max(greatestLsid, found.firstLsid());
    discarded = false;
    // When a session starts, all acknowledged writes are on the data device.
    sessionFloor = wish.map(RequestedSession::floor).orElse(0L);
    history.onFlushed(sessionFloor);
  }

  /** Adds a cut of the current or an earlier session. */
  private void recordCut(Cut cut) {
    KnownCut known = cuts.get(cut.gid());
    if (known != null && !known.cut.equals(cut))
      throw new InvariantViolation("M1", "%s was %s".formatted(cut, known.cut));
    if (known != null) return;
    boolean first =
        session.flatMap(LogSession::firstGid).filter(gid -> gid == cut.gid()).isPresent();
    cuts.put(cut.gid(), new KnownCut(cut, false, first ? sessionFloor : 0, history.latestMoment()));
    greatestGid = Math.max(greatestGid, cut.gid());
    greatestLsid = Math.max(greatestLsid, cut.lsid());
  }

  private void requireOrder(LogSessionStatus now) {
    Cut last = null;
    for (Cut cut : now.cuts()) {
      if (cut.session() != now.session().number())
        throw new InvariantViolation("M2", "%s in %s".formatted(cut, now.session()));
      if (last != null
          && (cut.lsid() < last.lsid()
              || cut.removeClockCorrections().isBefore(last.removeClockCorrections())))
        throw new InvariantViolation("M4", "%s after %s".formatted(cut, last));
      boolean next = last == null || cut.gid() == last.gid() + 1;
      if (!next && now.isRetainingLog())
        throw new InvariantViolation("M1", "%s after %s".formatted(cut, last));
      if (next && last != null && cut.lsid() - last.lsid() > worldConfig.blocksBetweenCuts())
        throw new InvariantViolation("M1", "too much log between %s and %s".formatted(last, cut));
      last = cut;
    }
  }

  /** All known cuts must exist, except those that are no longer needed. */
  private void requireAll(LogSessionStatus now) {
    LogSession here = now.session();
    for (KnownCut known : cuts.values()) {
      Cut cut = known.cut;
      if (cut.session() != here.number() || now.cuts().contains(cut)) continue;
      boolean isNewest = cut.gid() == greatestGid;
      boolean needed = now.isRetainingLog() ? cut.lsid() >= released : cut.explicit();
      if (isNewest || needed && cut.lsid() >= released)
        throw new InvariantViolation("6", "%s is lost; there are %s".formatted(cut, now));
    }
    if (here.firstGid().isPresent() && now.cuts().isEmpty())
      throw new InvariantViolation("M2", "%s has no cut".formatted(here));
  }

  private void requireLog(LogSessionStatus now, LogWatermarks at) {
    if (now.session().isLocal()) return;
    if (now.discarded().isPresent()) {
      if (worldConfig.onFull() == LogFullPolicy.BLOCK)
        throw new InvariantViolation(
            "L6", "the log was discarded, but writers should wait: " + now);
      if (now.discarded().get().sentUpTo() > released)
        throw new InvariantViolation("L6", "%s, sent was up to %d only".formatted(now, released));
      if (!discarded) overflows++;
      discarded = true;
      return;
    }
    if (discarded)
      throw new InvariantViolation(
          "L6", "the log was discarded, but this is not recorded any more: " + now);
    if (at.oldest() > released)
      throw new InvariantViolation(
          "4",
          "log is kept from %d on, but was released only up to %d"
              .formatted(at.oldest(), released));
  }

  /** After a start, no size-triggered cut may be missing (rule M1). */
  void requireSizeCuts(LoggedVolume volume) {
    LogSessionStatus now = volume.sessionStatus();
    if (!now.isRetainingLog()) return;
    long since = volume.logWatermarks().durable() - now.cuts().getLast().lsid();
    if (since >= worldConfig.cutBytes() / 4096)
      throw new InvariantViolation(
          "M1", "%d blocks of log after the last of %s".formatted(since, now));
  }
}
