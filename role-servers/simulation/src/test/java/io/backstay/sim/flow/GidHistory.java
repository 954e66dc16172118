package io.backstay.sim.flow;

import io.backstay.model.Cut;
import io.backstay.sim.InvariantViolation;
import io.backstay.sim.log.MomentResolver;
import io.backstay.sim.log.VolumeHistory;
import io.backstay.sim.log.VolumeHistory.MomentRange;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LogWatermarks;
import io.backstay.storage.log.LoggedVolume;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * The gids of one volume, with all reports about them and their restored data. Each gid belongs to
 * one cut (rule M1), each cut to one moment, and later gids to later moments (invariant 3).
 */
final class GidHistory {
  private final String volume;
  private final VolumeHistory history;
  private final TreeMap<Long, GidInfo> all = new TreeMap<>();
  private final Map<Integer, DiscardedSession> ended = new HashMap<>();
  private final Map<Integer, Long> released = new HashMap<>();
  private int session;
  private int checks;
  private int snapshots;
  private int overflows;

  /** What is known about one gid. */
  private static final class GidInfo {
    private Optional<Cut> cut = Optional.empty();

    /**
     * Earliest possible moment of the cut: all requests up to it had been acknowledged when the cut
     * was requested.
     */
    private long floor;

    /** Latest possible moment of the cut: no later requests had been made when the cut existed. */
    private long ceiling = Long.MAX_VALUE;

    private boolean isPromised;
    private boolean mayBeMerged;
    private Optional<long[]> image = Optional.empty();
    private List<MomentRange> moments = List.of();
  }

  /**
   * A session whose log was discarded, automatically or by an operator. The part that was already
   * sent is kept.
   */
  private record DiscardedSession(OptionalLong sentUpTo) {}

  GidHistory(String volume, VolumeHistory history) {
    this.volume = volume;
    this.history = history;
  }

  int snapshots() {
    return snapshots;
  }

  int overflows() {
    return overflows;
  }

  /** Number of the newest session that was seen. */
  int session() {
    return session;
  }

  private GidInfo of(long gid) {
    return all.computeIfAbsent(gid, _ -> new GidInfo());
  }

  // ---- reports

  /** Adds a cut from any source. */
  void recordCut(Cut cut, String where) {
    GidInfo known = of(cut.gid());
    if (known.cut.isPresent()
        && (known.cut.get().lsid() != cut.lsid() || known.cut.get().session() != cut.session()))
      throw new InvariantViolation(
          "M1", "%s of %s at %s was %s".formatted(cut, volume, where, known.cut.get()));
    if (known.cut.isPresent()) return;
    known.cut = Optional.of(cut);
    known.ceiling = Math.min(known.ceiling, history.latestMoment());
  }

  /**
   * Adds a reported snapshot. It must never be lost, unless there is a recorded overflow.
   *
   * @param floor the acknowledged moment at the time of the request
   */
  void recordSnapshot(Cut cut, long floor) {
    recordCut(cut, "a snapshot");
    GidInfo known = of(cut.gid());
    known.floor = Math.max(known.floor, floor);
    if (!known.isPromised) snapshots++;
    known.isPromised = true;
  }

  /** Called when a full backup has finished at this gid. */
  void recordBackup(long gid, long floor) {
    GidInfo known = of(gid);
    known.floor = Math.max(known.floor, floor);
    known.ceiling = Math.min(known.ceiling, history.latestMoment());
  }

  /** Called when an operator discards the log of the session. */
  void recordReset(int number) {
    ended.putIfAbsent(number, new DiscardedSession(OptionalLong.empty()));
  }

  /** Checks the volume's own reports, on a thread of its process. */
  void check(LoggedVolume served) {
    int mine = ++checks;
    LogWatermarks before = served.logWatermarks();
    LogSessionStatus now = served.sessionStatus();
    LogWatermarks after = served.logWatermarks();
    // A later check has started meanwhile.
    if (mine != checks) return;
    int number = now.session().number();
    if (number < session)
      throw new InvariantViolation(
          "M2", "%s is in %s after %d".formatted(volume, now.session(), session));
    session = number;
    for (Cut cut : now.cuts()) {
      recordCut(cut, "its storage");
      if (cut.lsid() > after.durable())
        throw new InvariantViolation("M1", "%s is not durable yet: %s".formatted(cut, after));
    }
    if (now.session().isLocal()) return;
    if (now.discarded().isPresent()) recordDiscardedLog(number, now.discarded().get());
    else if (!ended.containsKey(number)) released.merge(number, before.oldest(), Math::max);
  }

  private void recordDiscardedLog(int number, LogSessionStatus.DiscardedLog mark) {
    if (!ended.containsKey(number)) overflows++;
    ended.put(number, new DiscardedSession(OptionalLong.of(mark.sentUpTo())));
  }

  /** Whether the log of the session was discarded, automatically or by an operator. */
  boolean hasEnded(int number) {
    return ended.containsKey(number);
  }

  // ---- conclusions

  /**
   * Greatest gid of the session whose log was released by the storage, before any overflow. Later
   * gids at the same lsid need no log.
   */
  OptionalLong releasedGid(int number) {
    long most = released.getOrDefault(number, 0L);
    List<Cut> below =
        all.values().stream()
            .flatMap(generation -> generation.cut.stream())
            .filter(cut -> isIn(cut, number, most))
            .toList();
    if (below.isEmpty()) return OptionalLong.empty();
    long lsid = below.getLast().lsid();
    return below.stream().filter(cut -> cut.lsid() == lsid).mapToLong(Cut::gid).min();
  }

  private static boolean isIn(Cut cut, int number, long lsid) {
    return cut.session() == number && cut.lsid() <= lsid;
  }

  /** The first gid of the session so far. */
  OptionalLong firstGid(int number) {
    return all.entrySet().stream()
        .filter(entry -> entry.getValue().cut.filter(cut -> cut.session() == number).isPresent())
        .mapToLong(Map.Entry::getKey)
        .min();
  }

  /** Reported snapshots of the session that were not lost in an overflow. */
  List<Long> promisedGids(int number) {
    Optional<DiscardedSession> end = Optional.ofNullable(ended.get(number));
    long sent = end.map(ended -> ended.sentUpTo().orElse(-1)).orElse(Long.MAX_VALUE);
    return all.entrySet().stream()
        .filter(entry -> entry.getValue().isPromised)
        .filter(entry -> entry.getValue().cut.filter(cut -> isIn(cut, number, sent)).isPresent())
        .map(Map.Entry::getKey)
        .toList();
  }

  /** Whether merges keep the gid: a reported snapshot, unless this was changed. */
  boolean isKept(long gid) {
    return all.containsKey(gid) && all.get(gid).isPromised && !all.get(gid).mayBeMerged;
  }

  /** Whether a policy never removes the gid (rule T2). */
  boolean isLabelled(long gid) {
    return all.containsKey(gid) && all.get(gid).cut.flatMap(Cut::label).isPresent();
  }

  /** Time of the newest cut. */
  Optional<Instant> newestCutTime() {
    return all.values().stream()
        .flatMap(generation -> generation.cut.stream())
        .map(Cut::time)
        .max(Instant::compareTo);
  }

  /** Whether the gid is known and not older than this. */
  boolean isSince(long gid, Instant oldest) {
    return all.containsKey(gid)
        && all.get(gid).cut.filter(cut -> !cut.time().isBefore(oldest)).isPresent();
  }

  /** Called when the gid is no longer marked as kept. */
  void allowMerge(long gid) {
    of(gid).mayBeMerged = true;
  }

  // ---- restored data

  /** Checks a restored image (invariant 3). */
  void checkRestored(long gid, long[] image, String where) {
    GidInfo known = of(gid);
    if (known.image.isPresent()) {
      int at = Arrays.mismatch(known.image.get(), image);
      if (at >= 0)
        throw new InvariantViolation(
            "3",
            "gid %d of %s, %s: sector %d has write %d, before it had write %d"
                .formatted(gid, volume, where, at, image[at], known.image.get()[at]));
      return;
    }
    long floor = floor(gid);
    long ceiling = ceiling(gid);
    known.moments = history.momentsOf(image, floor, Math.min(ceiling, history.latestMoment()));
    if (known.moments.isEmpty()) throw never(gid, image, where, floor, ceiling);
    known.image = Optional.of(image);
    requireOrder(gid, where);
  }

  private InvariantViolation never(long gid, long[] image, String where, long floor, long ceiling) {
    List<MomentRange> ever = history.momentsOf(image, 0, history.latestMoment());
    return new InvariantViolation(
        "3",
        "gid %d of %s, %s, %s, differs from the volume from moment %d to %d; it was equal at %s; %s"
            .formatted(
                gid,
                volume,
                all.get(gid).cut,
                where,
                floor,
                ceiling,
                ever,
                history.differences(image, floor)));
  }

  /** Whether the point may show the volume at this time. */
  boolean canMatchTime(long gid, long nanos) {
    MomentRange then = MomentResolver.momentsAt(history, nanos);
    return momentsOf(gid).stream()
        .anyMatch(extent -> extent.first() <= then.last() && then.first() <= extent.last());
  }

  private List<MomentRange> momentsOf(long gid) {
    GidInfo known = of(gid);
    if (known.image.isPresent()) return known.moments;
    return List.of(new MomentRange(floor(gid), Math.min(ceiling(gid), history.latestMoment())));
  }

  private long floor(long gid) {
    return all.headMap(gid, true).values().stream()
        .mapToLong(generation -> generation.floor)
        .max()
        .orElseThrow();
  }

  private long ceiling(long gid) {
    return all.tailMap(gid, true).values().stream()
        .mapToLong(generation -> generation.ceiling)
        .min()
        .orElseThrow();
  }

  private void requireOrder(long newest, String where) {
    long moment = 0;
    for (Map.Entry<Long, GidInfo> entry : all.entrySet()) {
      if (entry.getValue().image.isEmpty()) continue;
      long least = moment;
      moment =
          entry.getValue().moments.stream()
              .filter(momentRange -> momentRange.last() >= least)
              .mapToLong(momentRange -> Math.max(least, momentRange.first()))
              .findFirst()
              .orElseThrow(() ->
                  new InvariantViolation(
                      "3",
                      "gid %d of %s, %s: gid %d shows the volume at %s, the one before it at %d or later"
                          .formatted(
                              newest,
                              volume,
                              where,
                              entry.getKey(),
                              entry.getValue().moments,
                              least)));
    }
  }
}
