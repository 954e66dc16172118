package io.backstay.server;

import io.backstay.metadata.MetadataFile;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.ExponentialBackoff;
import io.backstay.wire.CrashStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Breaks crash loops caused by resuming an operation or reopening an export. Such work is never
 * abandoned, because the crashes may have another cause.
 *
 * <p><b>Counting.</b> A crashing process cannot record anything, so a crash is counted in advance,
 * before the work is resumed. Durable progress resets the count. Nothing is written for new work:
 * unfinished work without a stored note counts as one crash. A clean stop resets all counts, so an
 * operator who has fixed the cause can restart the server without waiting.
 *
 * <p><b>Backoff.</b> Starting with the third crash, the work is delayed, and the delay doubles each
 * time. Delayed tasks run one at a time, so that the next crash is attributed to the right task and
 * the others can make progress.
 *
 * <p>The notes file is only a hint. If it is lost or cannot be written, work resumes without delay.
 */
public final class CrashLoopBreaker {
  private static final Logger LOG = LoggerFactory.getLogger(CrashLoopBreaker.class);
  private static final String FILE = "resumed-work";

  /** Fewer crashes prove nothing: a process can be killed at any moment. */
  private static final int CRASHES_MIN = 3;

  /** Longer than the retry interval of runs and proxies, so that their retries can succeed. */
  private static final Duration FIRST_DELAY = Duration.ofSeconds(15);

  private static final Duration DELAY_MAX = Duration.ofMinutes(64);

  /** How long a task may block other tasks without making progress or crashing. */
  private static final Duration TURN_MAX = Duration.ofMinutes(15);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private final MetadataFile<CrashRecords> file;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();
  private final Map<String, CrashRecord> records = new TreeMap<>();
  private final Map<String, TrackedWork> tracked = new ConcurrentSkipListMap<>();
  private Optional<TrackedWork> turn = Optional.empty();
  private long turnSinceNanos;
  private boolean stopped;

  record CrashRecords(Map<String, CrashRecord> work) {}

  /**
   * @param deaths consecutive crashes without progress, assuming the process crashes now
   * @param position the furthest position the work has reached
   * @param until when the delay expires; stored so that further crashes do not extend it
   */
  record CrashRecord(int deaths, long position, Optional<Instant> until) {
    CrashRecord(int crashes, long position) {
      this(crashes, position, Optional.empty());
    }
  }

  /** Why the work is not allowed to run yet, and when to ask again. */
  public record RunDelay(String reason, Duration duration) {}

  public CrashLoopBreaker(Directory server, Env env) {
    this.file = new MetadataFile<>(server, FILE, CrashRecords.class);
    this.env = env;
  }

  /** Reads the notes left by earlier processes. Call this before resuming any work. */
  public void load() {
    try (var _ = lock.acquire()) {
      file.load().ifPresent(found -> records.putAll(found.work()));
    } catch (IOException e) {
      LOG.warn("cannot read the record of earlier crashes: {}", e.getMessage());
    }
  }

  /** Tracks work that starts in this process. */
  public TrackedWork trackNew(String id, CrashStatus.ResumableWork work, long position) {
    try (var _ = lock.acquire()) {
      if (records.remove(id) != null) publish(); // left by an earlier run of this operation
      TrackedWork trackedWork = new TrackedWork(id, work, new CrashRecord(1, position), 0);
      tracked.put(id, trackedWork);
      return trackedWork;
    }
  }

  /**
   * Tracks work that an earlier process left unfinished.
   *
   * @param position any durable number that grows when the work makes progress
   */
  public TrackedWork trackResumed(String id, CrashStatus.ResumableWork work, long position) {
    try (var _ = lock.acquire()) {
      CrashRecord record = records.get(id);
      if (record == null) record = new CrashRecord(1, position);
      else if (position > record.position())
        record = new CrashRecord(Math.min(1, record.deaths()), position);
      TrackedWork trackedWork = new TrackedWork(id, work, record, record.deaths());
      if (trackedWork.isSuspect()) trackedWork.delay();
      tracked.put(id, trackedWork);
      return trackedWork;
    }
  }

  /** Drops the notes for finished work. Call after all unfinished work has been resumed. */
  public void pruneFinished() {
    try (var _ = lock.acquire()) {
      if (records.keySet().retainAll(tracked.keySet())) publish();
    }
  }

  /** Resets all crash counts, because the process is about to stop cleanly. */
  public void recordCleanShutdown() {
    try (var _ = lock.acquire()) {
      tracked.forEach((id, work) -> records.put(id, new CrashRecord(0, work.record.position())));
      if (!tracked.isEmpty()) publish();
      stopped = true;
    }
  }

  /** The work that is waiting for its delay or its turn. */
  public List<CrashStatus.DelayedWork> delayedWork() {
    return tracked.values().stream().flatMap(work -> work.waiting.stream()).toList();
  }

  static Duration delay(int crashes) {
    if (crashes < CRASHES_MIN) return Duration.ZERO;
    return ExponentialBackoff.delayAfterDoublings(FIRST_DELAY, crashes - CRASHES_MIN, DELAY_MAX);
  }

  private void publish() {
    if (stopped) return;
    try {
      file.writeDurably(new CrashRecords(records));
    } catch (IOException e) {
      LOG.warn("crash loops cannot be detected: {}", e.toString());
    }
  }

  /** One operation, or the reopening of one export. */
  public final class TrackedWork {
    private final String id;
    private final CrashStatus.ResumableWork work;
    private CrashRecord record;

    /** Number of crashes since the work last made progress, as of process start. */
    private int crashes;

    private long dueNanos;
    private boolean ended;
    private volatile Optional<CrashStatus.DelayedWork> waiting = Optional.empty();

    private TrackedWork(
        String id, CrashStatus.ResumableWork work, CrashRecord record, int crashes) {
      this.id = id;
      this.work = work;
      this.record = record;
      this.crashes = crashes;
    }

    private boolean isSuspect() {
      return crashes >= CRASHES_MIN;
    }

    /** Caps the stored expiry at a full delay from now, because the clock may have changed. */
    private void delay() {
      Instant now = env.now();
      Instant latest = now.plus(CrashLoopBreaker.delay(crashes));
      Instant until = record.until().filter(latest::isAfter).orElse(latest);
      dueNanos = env.nanoTime() + (until.isAfter(now) ? Duration.between(now, until).toNanos() : 0);
      waiting = Optional.of(new CrashStatus.DelayedWork(work, crashes, until));
      write(new CrashRecord(crashes, record.position(), Optional.of(until)));
      LOG.warn("{} is delayed until {}, after {} crashes", work.description(), until, crashes);
    }

    /** Call before each attempt. An empty result means that the attempt may start. */
    public Optional<RunDelay> beginAttemptOrGetDelay() {
      try (var _ = lock.acquire()) {
        if (ended) return Optional.empty();
        if (isSuspect()) {
          Optional<RunDelay> wait = currentDelay();
          if (wait.isPresent()) return wait;
          turn = Optional.of(this);
          turnSinceNanos = env.nanoTime();
          waiting = Optional.empty();
        }
        write(new CrashRecord(crashes + 1, record.position()));
        return Optional.empty();
      }
    }

    /** Like {@link #beginAttemptOrGetDelay}, but without side effects. */
    public Optional<RunDelay> currentDelay() {
      try (var _ = lock.acquire()) {
        if (!isSuspect()) return Optional.empty();
        String reason =
            "crashed %d times in a row without making progress on this task".formatted(crashes);
        long left = dueNanos - env.nanoTime();
        if (left > 0) {
          Instant until = record.until().orElseGet(env::now).truncatedTo(ChronoUnit.SECONDS);
          return Optional.of(
              new RunDelay(
                  "%s; the next attempt is at %s".formatted(reason, until),
                  Duration.ofNanos(left)));
        }
        return turn.filter(
                work -> work != this && env.nanoTime() - turnSinceNanos < TURN_MAX.toNanos())
            .map(work ->
                new RunDelay(
                    "%s; %s is tried first".formatted(reason, work.work.description()),
                    POLL_INTERVAL));
      }
    }

    /** Records that the work has durably reached this position in this process. */
    public void recordProgress(long position) {
      progress(position, 0);
    }

    /** Records that the work had already reached this position before the last crash. */
    public void recordResumePosition(long position) {
      progress(position, 1);
    }

    private void progress(long position, int crashesSince) {
      try (var _ = lock.acquire()) {
        if (ended || position <= record.position()) return;
        crashes = Math.min(crashes, crashesSince);
        waiting = Optional.empty();
        endAttempt();
        CrashRecord next = new CrashRecord(crashes + 1, position);
        if (next.deaths() < record.deaths()) write(next);
        else record = next;
      }
    }

    /** Called when an attempt has finished without a crash, so that other work can run. */
    public void endAttempt() {
      try (var _ = lock.acquire()) {
        turn = turn.filter(work -> work != this);
      }
    }

    /** Called when the work has finished, successfully or not. */
    public void finish() {
      try (var _ = lock.acquire()) {
        ended = true;
        endAttempt();
        if (tracked.remove(id, this) && records.remove(id) != null) publish();
      }
    }

    private void write(CrashRecord next) {
      if (next.equals(record)) return;
      record = next;
      records.put(id, next);
      publish();
    }
  }
}
