package io.backstay.server;

import io.backstay.metadata.MetadataFile;
import io.backstay.seam.Delays;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.wire.Stability;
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
 * Breaks crash loops caused by resuming an operation or reopening an export (rule G6). Such work is
 * never abandoned, because the crashes may have another cause.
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
public final class CrashGuard {
  private static final Logger LOG = LoggerFactory.getLogger(CrashGuard.class);
  private static final String FILE = "resumed-work";

  /** Fewer crashes prove nothing: a process can be killed at any moment. */
  private static final int DEATHS_MIN = 3;

  /** Longer than the retry interval of runs and proxies, so that their retries can succeed. */
  private static final Duration FIRST_DELAY = Duration.ofSeconds(15);

  private static final Duration DELAY_MAX = Duration.ofMinutes(64);

  /** How long a task may block other tasks without making progress or crashing. */
  private static final Duration TURN_MAX = Duration.ofMinutes(15);

  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  private final MetadataFile<Notes> file;
  private final Time time;
  private final Guard lock = new Guard();
  private final Map<String, Note> notes = new TreeMap<>();
  private final Map<String, Watched> watched = new ConcurrentSkipListMap<>();
  private Optional<Watched> turn = Optional.empty();
  private long turnSinceNanos;
  private boolean stopped;

  record Notes(Map<String, Note> work) {}

  /**
   * @param deaths consecutive crashes without progress, assuming the process crashes now
   * @param position the furthest position the work has reached
   * @param until when the delay expires; stored so that further crashes do not extend it
   */
  record Note(int deaths, long position, Optional<Instant> until) {
    Note(int deaths, long position) {
      this(deaths, position, Optional.empty());
    }
  }

  /** Why the work is not allowed to run yet, and when to ask again. */
  public record Wait(String reason, Duration duration) {}

  public CrashGuard(Directory server, Time time) {
    this.file = new MetadataFile<>(server, FILE, Notes.class);
    this.time = time;
  }

  /** Reads the notes left by earlier processes. Call this before resuming any work. */
  public void load() {
    try (var _ = lock.hold()) {
      file.load().ifPresent(found -> notes.putAll(found.work()));
    } catch (IOException e) {
      LOG.warn("cannot read the record of earlier crashes: {}", e.getMessage());
    }
  }

  /** Tracks work that starts in this process. */
  public Watched begin(String id, Stability.Resumed work, long position) {
    try (var _ = lock.hold()) {
      if (notes.remove(id) != null) publish(); // left by an earlier run of this operation
      Watched one = new Watched(id, work, new Note(1, position), 0);
      watched.put(id, one);
      return one;
    }
  }

  /**
   * Tracks work that an earlier process left unfinished.
   *
   * @param position any durable number that grows when the work makes progress
   */
  public Watched resume(String id, Stability.Resumed work, long position) {
    try (var _ = lock.hold()) {
      Note note = notes.get(id);
      if (note == null) note = new Note(1, position);
      else if (position > note.position()) note = new Note(Math.min(1, note.deaths()), position);
      Watched one = new Watched(id, work, note, note.deaths());
      if (one.isSuspect()) one.delay();
      watched.put(id, one);
      return one;
    }
  }

  /** Drops the notes for finished work. Call after all unfinished work has been resumed. */
  public void forgetEnded() {
    try (var _ = lock.hold()) {
      if (notes.keySet().retainAll(watched.keySet())) publish();
    }
  }

  /** Resets all crash counts, because the process is about to stop cleanly. */
  public void stop() {
    try (var _ = lock.hold()) {
      watched.forEach((id, one) -> notes.put(id, new Note(0, one.note.position())));
      if (!watched.isEmpty()) publish();
      stopped = true;
    }
  }

  /** The work that is waiting for its delay or its turn. */
  public List<Stability.Delayed> delayed() {
    return watched.values().stream().flatMap(one -> one.waiting.stream()).toList();
  }

  static Duration delay(int deaths) {
    if (deaths < DEATHS_MIN) return Duration.ZERO;
    return Delays.exponential(FIRST_DELAY, deaths - DEATHS_MIN, DELAY_MAX);
  }

  private void publish() {
    if (stopped) return;
    try {
      file.publish(new Notes(notes));
    } catch (IOException e) {
      LOG.warn("crash loops cannot be detected: {}", e.toString());
    }
  }

  /** One operation, or the reopening of one export. */
  public final class Watched {
    private final String id;
    private final Stability.Resumed work;
    private Note note;

    /** Number of crashes since the work last made progress, as of process start. */
    private int deaths;

    private long dueNanos;
    private boolean ended;
    private volatile Optional<Stability.Delayed> waiting = Optional.empty();

    private Watched(String id, Stability.Resumed work, Note note, int deaths) {
      this.id = id;
      this.work = work;
      this.note = note;
      this.deaths = deaths;
    }

    private boolean isSuspect() {
      return deaths >= DEATHS_MIN;
    }

    /** Caps the stored expiry at a full delay from now, because the clock may have changed. */
    private void delay() {
      Instant now = time.now();
      Instant latest = now.plus(CrashGuard.delay(deaths));
      Instant until = note.until().filter(latest::isAfter).orElse(latest);
      dueNanos = time.nanos() + (until.isAfter(now) ? Duration.between(now, until).toNanos() : 0);
      waiting = Optional.of(new Stability.Delayed(work, deaths, until));
      write(new Note(deaths, note.position(), Optional.of(until)));
      LOG.warn("{} is delayed until {}, after {} crashes", work.words(), until, deaths);
    }

    /** Call before each attempt. An empty result means that the attempt may start. */
    public Optional<Wait> tryToRun() {
      try (var _ = lock.hold()) {
        if (ended) return Optional.empty();
        if (isSuspect()) {
          Optional<Wait> wait = obstacle();
          if (wait.isPresent()) return wait;
          turn = Optional.of(this);
          turnSinceNanos = time.nanos();
          waiting = Optional.empty();
        }
        write(new Note(deaths + 1, note.position()));
        return Optional.empty();
      }
    }

    /** Like {@link #tryToRun}, but without side effects. */
    public Optional<Wait> obstacle() {
      try (var _ = lock.hold()) {
        if (!isSuspect()) return Optional.empty();
        String why =
            "crashed %d times in a row without making progress on this task".formatted(deaths);
        long left = dueNanos - time.nanos();
        if (left > 0) {
          Instant until = note.until().orElseGet(time::now).truncatedTo(ChronoUnit.SECONDS);
          return Optional.of(
              new Wait(
                  "%s; the next attempt is at %s".formatted(why, until), Duration.ofNanos(left)));
        }
        return turn.filter(one -> one != this && time.nanos() - turnSinceNanos < TURN_MAX.toNanos())
            .map(one ->
                new Wait("%s; %s is tried first".formatted(why, one.work.words()), LOOK_EVERY));
      }
    }

    /** Records that the work has durably reached this position in this process. */
    public void reached(long position) {
      progress(position, 0);
    }

    /** Records that the work had already reached this position before the last crash. */
    public void continuesAt(long position) {
      progress(position, 1);
    }

    private void progress(long position, int deathsSince) {
      try (var _ = lock.hold()) {
        if (ended || position <= note.position()) return;
        deaths = Math.min(deaths, deathsSince);
        waiting = Optional.empty();
        pause();
        Note next = new Note(deaths + 1, position);
        if (next.deaths() < note.deaths()) write(next);
        else note = next;
      }
    }

    /** Called when an attempt has finished without a crash, so that other work can run. */
    public void pause() {
      try (var _ = lock.hold()) {
        turn = turn.filter(one -> one != this);
      }
    }

    /** Called when the work has finished, successfully or not. */
    public void end() {
      try (var _ = lock.hold()) {
        ended = true;
        pause();
        if (watched.remove(id, this) && notes.remove(id) != null) publish();
      }
    }

    private void write(Note next) {
      if (next.equals(note)) return;
      note = next;
      notes.put(id, next);
      publish();
    }
  }
}
