package io.backstay.archive.points;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.DiffListSpan;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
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
 * Background maintenance of long histories: builds indexes as diffs arrive, deletes obsolete
 * indexes, looks for lost diffs, and checks each diff against the list once after startup. One
 * thread serves all volumes in turn, and each turn is short.
 */
final class DiffIndexMaintainer {
  private static final Logger LOG = LoggerFactory.getLogger(DiffIndexMaintainer.class);

  /** Interval between idle rounds, and between sweeps of a volume. */
  private static final Duration IDLE = Duration.ofSeconds(30);

  /** Minimum interval between directory listings. The interval grows with the number of diffs. */
  private static final Duration LISTING_MIN = Duration.ofSeconds(30);

  private static final Duration LISTING_PER_DIFF = Duration.ofMillis(1);
  private static final Duration LISTING_MAX = Duration.ofMinutes(5);

  /**
   * A volume's time slice. Once it is used up, the volume starts no new index until its next turn.
   */
  private static final Duration TIME_SLICE = Duration.ofSeconds(2);

  /** A long retry delay, because a failure such as a damaged diff is likely to recur. */
  private static final Duration RETRY_DELAY = Duration.ofMinutes(10);

  /** The audit reads one span per round, then pauses this many times as long as the read took. */
  private static final int AUDIT_PAUSE_FACTOR = 4;

  private final DiffStoreRegistry diffStores;
  private final ChainProvider chains;
  private final Env env;
  private final PeriodicTask task;
  private Duration nextPause = IDLE;
  private final AtomicBoolean started = new AtomicBoolean();
  private final Map<DiffStore, VolumeTask> volumes = new HashMap<>();
  private volatile boolean stopped;

  interface ChainProvider {
    List<DiffList> chainsOf(String volume) throws IOException;
  }

  DiffIndexMaintainer(DiffStoreRegistry diffStores, ChainProvider chains, Env env) {
    this.diffStores = diffStores;
    this.chains = chains;
    this.env = env;
    this.task =
        new PeriodicTask(env, "index the restore points", () -> nextPause, this::run)
            .withoutHangDetection();
  }

  /** Starts the background thread once a history is long enough to need it. */
  void startIfNeeded(DiffStore diffs) {
    if (!started.get() && diffs.historyNeedsIndex() && started.compareAndSet(false, true))
      task.startNow();
  }

  void stop() {
    stopped = true;
    task.stop();
  }

  /** One round. Throws while a volume cannot be indexed, so that {@code doctor} reports it. */
  void run() throws IOException {
    nextPause = IDLE;
    nextPause = runRound();
    if (nextPause.equals(IDLE)) diffStores.chainCache().evictUnownedCaches();
    for (VolumeTask volume : volumes.values())
      if (volume.failure.isPresent())
        throw new IOException(volume.name + ": " + volume.failure.get());
  }

  /** Runs one round, and returns how long to pause before the next. */
  private Duration runRound() {
    Map<String, DiffStore> open = diffStores.openedStores();
    volumes.keySet().retainAll(Set.copyOf(open.values()));
    Duration pause = IDLE;
    for (Map.Entry<String, DiffStore> entry : open.entrySet()) {
      DiffStore diffs = entry.getValue();
      if (stopped || !diffs.historyNeedsIndex() && !volumes.containsKey(diffs)) continue;
      Duration duration =
          volumes.computeIfAbsent(diffs, _ -> new VolumeTask(entry.getKey(), diffs)).runSlice();
      if (duration.compareTo(pause) < 0) pause = duration;
    }
    return pause;
  }

  private final class VolumeTask {
    private final String name;
    private final DiffStore diffs;
    private long listedNanos = env.nanoTime();
    private long sweptNanos = env.nanoTime();
    private long buildFromNanos = env.nanoTime();

    /** The version of the diff set for which all indexes have been built. */
    private long builtVersion = -1;

    /** {@link DiffStore#removalCount} as of the last turn, and as of the last index deletion. */
    private long removals;

    private long cleanedRemovals = -1;

    /** Diffs that end in {@code (auditedGid, lastGid]} still need an audit. */
    private long auditedGid = -1;

    private final long lastGid;

    private Optional<String> failure = Optional.empty();

    VolumeTask(String name, DiffStore diffs) {
      this.name = name;
      this.diffs = diffs;
      this.removals = diffs.removalCount();
      this.lastGid = diffs.nextGid();
    }

    Duration runSlice() {
      try {
        if (isDue(listedNanos, listingInterval())) {
          listedNanos = env.nanoTime();
          diffStores.excludeMissing(name, diffs);
        }
        if (isDue(sweptNanos, IDLE)) {
          sweptNanos = env.nanoTime();
          diffs.deleteObsoleteSegments();
        }
        // While a merge or an apply is removing diffs, new indexes would be obsolete at once.
        long before = removals;
        removals = diffs.removalCount();
        if (removals != before) return TIME_SLICE;
        boolean isBuilding = build();
        // After a failure, building pauses for a while, and that is no success.
        if (env.nanoTime() - buildFromNanos >= 0) failure = Optional.empty();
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
      return env.nanoTime() - sinceNanos >= interval.toNanos();
    }

    /** Returns whether there is more to build. */
    private boolean build() throws IOException {
      long version = diffs.modificationCount();
      long began = env.nanoTime();
      if (version == builtVersion || began - buildFromNanos < 0) return false;
      buildFromNanos = began + RETRY_DELAY.toNanos();
      List<DiffList> all = chains.chainsOf(name);
      if (cleanedRemovals != removals) diffs.deleteIndexesExcept(all);
      cleanedRemovals = removals;
      boolean isLeft = false;
      for (DiffList chain : all)
        while (!isLeft && diffs.buildNextMissingIndex(chain))
          isLeft = stopped || isDue(began, TIME_SLICE);
      buildFromNanos = began;
      if (!isLeft) builtVersion = version;
      return isLeft;
    }

    private Duration audit() throws IOException {
      DiffList next = diffs.all().endingBetween(auditedGid, lastGid).upToEarliestSpanEnd();
      if (next.isEmpty()) return IDLE;
      long began = env.nanoTime();
      auditedGid = next.lastOfEachSpan().mapToLong(StoredDiff::toGid).max().orElseThrow();
      for (DiffListSpan span : next.spans()) diffs.reconcileWithFiles(span);
      diffStores.scheduleRetry(name, diffs);
      return Duration.ofNanos(env.nanoTime() - began).multipliedBy(AUDIT_PAUSE_FACTOR);
    }
  }
}
