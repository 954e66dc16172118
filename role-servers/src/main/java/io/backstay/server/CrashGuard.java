package io.backstay.server;

import io.backstay.metadata.MetadataFile;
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
 * Breaks the crash loop of a server that dies whenever it resumes an operation or reopens an export
 * (rule G6). The work is never given up, because the deaths may have another cause.
 *
 * <p><b>Counting.</b> A dying process cannot record anything, so a death is counted in advance,
 * before the work is resumed. Durable progress takes it back. New work writes nothing: unfinished
 * work without a note has seen one death. A clean stop resets all counts, so an operator who has
 * removed the cause can restart the server and need not wait.
 *
 * <p><b>Waiting.</b> From the third death on, the work waits for a delay that doubles each time.
 * Then only one such piece of work runs at a time, so that the next death is counted against the
 * right one, and the others get their chance to make progress.
 *
 * <p>The file is only a hint. If it is lost or cannot be written, work is resumed without a delay.
 */
public final class CrashGuard {
  private static final Logger LOG = LoggerFactory.getLogger(CrashGuard.class);
  private static final String FILE = "resumed-work";

  /** Fewer deaths prove nothing: a process may be killed at any moment. */
  private static final int DEATHS_MIN = 3;

  /** Longer than the time between two retries of a run or a proxy, so that they get through. */
  private static final Duration FIRST_DELAY = Duration.ofSeconds(15);

  private static final int DOUBLED_MAX = 8;

  /** Work that runs this long without progress or a crash no longer holds up other delayed work. */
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
   * @param deaths in a row without progress, if the process dies now
   * @param position the furthest that the work has got
   * @param until the end of its delay, so that further deaths do not postpone it
   */
  record Note(int deaths, long position, Optional<Instant> until) {
    Note(int deaths, long position) {
      this(deaths, position, Optional.empty());
    }
  }

  /** Why work may not run now, and when to ask again. */
  public record Wait(String reason, Duration duration) {}

  public CrashGuard(Directory server, Time time) {
    this.file = new MetadataFile<>(server, FILE, Notes.class);
    this.time = time;
  }

  /** Reads the notes of earlier processes. Call it before any work is resumed. */
  public void load() {
    try (var _ = lock.hold()) {
      file.load().ifPresent(found -> notes.putAll(found.work()));
    } catch (IOException e) {
      LOG.warn("earlier crashes are not known: {}", e.getMessage());
    }
  }

  /** Watches work that begins in this process. */
  public Watched begin(String id, Stability.Resumed work, long position) {
    try (var _ = lock.hold()) {
      if (notes.remove(id) != null) publish(); // of an earlier run of the same operation
      Watched one = new Watched(id, work, new Note(1, position), 0);
      watched.put(id, one);
      return one;
    }
  }

  /**
   * Watches work that an earlier process left unfinished.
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

  /** Drops the notes of work that has ended. Call it when all other work has been resumed. */
  public void forgetEnded() {
    try (var _ = lock.hold()) {
      if (notes.keySet().retainAll(watched.keySet())) publish();
    }
  }

  /** The process is about to stop cleanly, which ends any series of deaths. */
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
    return FIRST_DELAY.multipliedBy(1L << Math.min(deaths - DEATHS_MIN, DOUBLED_MAX));
  }

  private void publish() {
    if (stopped) return;
    try {
      file.publish(new Notes(notes));
    } catch (IOException e) {
      LOG.warn("a crash loop would not be noticed: {}", e.toString());
    }
  }

  /** One operation, or the reopening of one export. */
  public final class Watched {
    private final String id;
    private final Stability.Resumed work;
    private Note note;

    /** Before this process started, and since the last progress. */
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

    /** A stored time can only shorten the delay, because the clock may have been changed. */
    private void delay() {
      Instant now = time.now();
      Instant latest = now.plus(CrashGuard.delay(deaths));
      Instant until = note.until().filter(latest::isAfter).orElse(latest);
      dueNanos = time.nanos() + (until.isAfter(now) ? Duration.between(now, until).toNanos() : 0);
      waiting = Optional.of(new Stability.Delayed(work, deaths, until));
      write(new Note(deaths, note.position(), Optional.of(until)));
      LOG.warn("{} is delayed until {}, after {} crashes", work.words(), until, deaths);
    }

    /** Call it before each attempt. If it returns nothing, the attempt may begin. */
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

    /** As {@link #tryToRun}, but only looks. */
    public Optional<Wait> obstacle() {
      try (var _ = lock.hold()) {
        if (!isSuspect()) return Optional.empty();
        String why = "crashed %d times in a row while this work made no progress".formatted(deaths);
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

    /** The work has durably got this far in this process. */
    public void reached(long position) {
      progress(position, 0);
    }

    /** An attempt has found that the work had got this far before the last death. */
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

    /** The attempt is over and the process has survived it. Other work may have its turn. */
    public void pause() {
      try (var _ = lock.hold()) {
        turn = turn.filter(one -> one != this);
      }
    }

    /** The work has ended, with or without success. */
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
