package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.diffs.Span;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Background maintenance of long histories (rules G2 and G3): builds indexes as diffs arrive,
 * deletes obsolete indexes, looks for lost diffs, and checks each diff against the list once after
 * startup. One thread serves all volumes in turn, and each turn is short.
 */
final class HistoryUpkeep {
  private static final Logger LOG = LoggerFactory.getLogger(HistoryUpkeep.class);

  /** Interval between idle rounds, and between sweeps of a volume. */
  private static final Duration IDLE = Duration.ofSeconds(30);

  /** Minimum interval between directory listings. The interval grows with the number of diffs. */
  private static final Duration LISTING_MIN = Duration.ofSeconds(30);

  private static final Duration LISTING_PER_DIFF = Duration.ofMillis(1);
  private static final Duration LISTING_MAX = Duration.ofMinutes(5);

  /**
   * A volume's time slice. Once it is used up, the volume starts no new index until its next turn.
   */
  private static final Duration TURN = Duration.ofSeconds(2);

  /** A long retry delay, because a failure such as a damaged diff is likely to recur. */
  private static final Duration AFTER_FAILURE = Duration.ofMinutes(10);

  /** The audit reads one span per round, then pauses this many times as long as the read took. */
  private static final int AUDIT_PAUSE_FACTOR = 4;

  private final VolumeHistories histories;
  private final Chains chains;
  private final Time time;
  private final PeriodicTask task;
  private Duration nextPause = IDLE;
  private final AtomicBoolean started = new AtomicBoolean();
  private final Map<DiffStore, Volume> volumes = new HashMap<>();
  private volatile boolean stopped;

  interface Chains {
    List<Diffs> of(String volume) throws IOException;
  }

  HistoryUpkeep(VolumeHistories histories, Chains chains, Time time) {
    this.histories = histories;
    this.chains = chains;
    this.time = time;
    this.task =
        new PeriodicTask(time, "index the restore points", () -> nextPause, this::run)
            .longRunning();
  }

  /** Starts the background thread once a history is long enough to need it. */
  void notice(DiffStore diffs) {
    if (!started.get() && diffs.hasIndex() && started.compareAndSet(false, true)) task.startNow();
  }

  void stop() {
    stopped = true;
    task.stop();
  }

  /** One round. Throws while a volume cannot be indexed, so that {@code doctor} reports it. */
  void run() throws IOException {
    nextPause = IDLE;
    nextPause = round();
    if (nextPause.equals(IDLE)) histories.memory().trim();
    for (Volume volume : volumes.values())
      if (volume.failure.isPresent())
        throw new IOException(volume.name + ": " + volume.failure.get());
  }

  /** Runs one round, and returns how long to pause before the next. */
  private Duration round() {
    Map<String, DiffStore> open = histories.open();
    volumes.keySet().retainAll(Set.copyOf(open.values()));
    Duration pause = IDLE;
    for (Map.Entry<String, DiffStore> one : open.entrySet()) {
      DiffStore diffs = one.getValue();
      if (stopped || !diffs.hasIndex() && !volumes.containsKey(diffs)) continue;
      Duration duration =
          volumes.computeIfAbsent(diffs, _ -> new Volume(one.getKey(), diffs)).turn();
      if (duration.compareTo(pause) < 0) pause = duration;
    }
    return pause;
  }

  private final class Volume {
    private final String name;
    private final DiffStore diffs;
    private long listedNanos = time.nanos();
    private long sweptNanos = time.nanos();
    private long buildFromNanos = time.nanos();

    /** The version of the diff set for which all indexes have been built. */
    private long builtVersion = -1;

    /** {@link DiffStore#removals} as of the last turn, and as of the last index deletion. */
    private long removals;

    private long cleanedRemovals = -1;

    /** Diffs that end in {@code (auditedGid, lastGid]} still need an audit. */
    private long auditedGid = -1;

    private final long lastGid;

    private Optional<String> failure = Optional.empty();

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
        boolean isBuilding = build();
        // After a failure, building pauses for a while, and that is no success.
        if (time.nanos() - buildFromNanos >= 0) failure = Optional.empty();
        return isBuilding ? Duration.ZERO : audit();
      } catch (IOException | RuntimeException e) {
        LOG.warn("{}: cannot update the index right now: {}", name, e.toString());
        failure = Optional.of(e.toString());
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
