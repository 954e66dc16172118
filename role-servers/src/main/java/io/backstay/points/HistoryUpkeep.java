package io.backstay.points;

import io.backstay.history.DiffStore;
import io.backstay.history.Diffs;
import io.backstay.history.KeptDiff;
import io.backstay.history.Span;
import io.backstay.seam.Gate;
import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The background work on long histories (rules G2 and G3). It builds indexes as diffs arrive,
 * deletes obsolete ones, looks for lost diffs, and compares each diff with the list once after a
 * start. One thread serves all volumes in turn, and each turn is short.
 */
final class HistoryUpkeep {
  private static final Logger LOG = LoggerFactory.getLogger(HistoryUpkeep.class);

  /** Time between two rounds when there is nothing to do, and between two sweeps of a volume. */
  private static final Duration IDLE = Duration.ofSeconds(30);

  /** A directory is listed again after this time, and a little more for each diff. */
  private static final Duration LISTING_MIN = Duration.ofSeconds(30);

  private static final Duration LISTING_PER_DIFF = Duration.ofMillis(1);
  private static final Duration LISTING_MAX = Duration.ofMinutes(5);

  /** No further index of a volume is begun after this time, before the others had their turn. */
  private static final Duration TURN = Duration.ofSeconds(2);

  /** A failure, such as a damaged diff, is likely to repeat. */
  private static final Duration AFTER_FAILURE = Duration.ofMinutes(10);

  /** The audit reads one span in each round, and pauses this many times as long. */
  private static final int AUDIT_PAUSE_FACTOR = 4;

  private final VolumeHistories histories;
  private final Chains chains;
  private final Time time;
  private final Gate wake;
  private final AtomicBoolean started = new AtomicBoolean();
  private final Map<DiffStore, Volume> volumes = new HashMap<>();
  private volatile boolean stopped;

  /** The chains of a volume's images. */
  interface Chains {
    List<Diffs> of(String volume) throws IOException;
  }

  HistoryUpkeep(VolumeHistories histories, Chains chains, Time time) {
    this.histories = histories;
    this.chains = chains;
    this.time = time;
    this.wake = time.gate();
  }

  /** Starts the thread as soon as there is a history that needs it. */
  void notice(DiffStore diffs) {
    if (!started.get() && diffs.hasIndex() && started.compareAndSet(false, true))
      time.fork("upkeep of histories", this::run);
  }

  void stop() {
    stopped = true;
    wake.open();
  }

  private void run() {
    try {
      while (!stopped) {
        Duration pause = round();
        if (pause.equals(IDLE)) histories.memory().trim();
        wake.await(pause);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns the pause before the next round. */
  private Duration round() {
    Map<String, DiffStore> open = histories.open();
    volumes.keySet().retainAll(Set.copyOf(open.values()));
    Duration pause = IDLE;
    for (Map.Entry<String, DiffStore> one : open.entrySet()) {
      DiffStore diffs = one.getValue();
      if (stopped || !diffs.hasIndex() && !volumes.containsKey(diffs)) continue;
      Duration its = volumes.computeIfAbsent(diffs, _ -> new Volume(one.getKey(), diffs)).turn();
      if (its.compareTo(pause) < 0) pause = its;
    }
    return pause;
  }

  private final class Volume {
    private final String name;
    private final DiffStore diffs;
    private long listedNanos = time.nanos();
    private long sweptNanos = time.nanos();
    private long buildFromNanos = time.nanos();

    /** The version of the set for which all indexes exist. */
    private long builtVersion = -1;

    /** {@link DiffStore#removals} at the last turn, and when indexes were last deleted. */
    private long removals;

    private long cleanedRemovals = -1;

    /** The diffs that end after the first gid, and up to the second, are still to be audited. */
    private long auditedGid = -1;

    private final long lastGid;

    Volume(String name, DiffStore diffs) {
      this.name = name;
      this.diffs = diffs;
      this.removals = diffs.removals();
      this.lastGid = diffs.nextGid();
    }

    Duration turn() {
      try {
        if (isDue(listedNanos, listingInterval())) {
          listedNanos = time.nanos();
          histories.leaveOutMissing(name, diffs);
        }
        if (isDue(sweptNanos, IDLE)) {
          sweptNanos = time.nanos();
          diffs.sweep();
        }
        // While a merge or an apply is removing diffs, new indexes would be obsolete at once.
        long before = removals;
        removals = diffs.removals();
        if (removals != before) return TURN;
        return build() ? Duration.ZERO : audit();
      } catch (IOException | RuntimeException e) {
        LOG.warn("{}: its index cannot be maintained now: {}", name, e.toString());
        return IDLE;
      }
    }

    private Duration listingInterval() {
      Duration interval = LISTING_MIN.plus(LISTING_PER_DIFF.multipliedBy(diffs.all().size()));
      return interval.compareTo(LISTING_MAX) < 0 ? interval : LISTING_MAX;
    }

    private boolean isDue(long sinceNanos, Duration interval) {
      return time.nanos() - sinceNanos >= interval.toNanos();
    }

    /** Returns whether there is more to build. */
    private boolean build() throws IOException {
      long version = diffs.version();
      long began = time.nanos();
      if (version == builtVersion || began - buildFromNanos < 0) return false;
      buildFromNanos = began + AFTER_FAILURE.toNanos();
      List<Diffs> all = chains.of(name);
      if (cleanedRemovals != removals) diffs.deleteIndexesExcept(all);
      cleanedRemovals = removals;
      boolean isLeft = false;
      for (Diffs chain : all)
        while (!isLeft && diffs.buildIndex(chain)) isLeft = stopped || isDue(began, TURN);
      buildFromNanos = began;
      if (!isLeft) builtVersion = version;
      return isLeft;
    }

    private Duration audit() throws IOException {
      Diffs next = diffs.all().ending(auditedGid, lastGid).next();
      if (next.isEmpty()) return IDLE;
      long began = time.nanos();
      auditedGid = next.lasts().mapToLong(KeptDiff::toGid).max().orElseThrow();
      for (Span span : next.spans()) diffs.audit(span);
      histories.readAgainSoon(name, diffs);
      return Duration.ofNanos(time.nanos() - began).multipliedBy(AUDIT_PAUSE_FACTOR);
    }
  }
}
