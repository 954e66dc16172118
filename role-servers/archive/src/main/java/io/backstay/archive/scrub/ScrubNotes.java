package io.backstay.archive.scrub;

import io.backstay.metadata.TwinFile;
import io.backstay.seam.Directory;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The progress and the findings of the scrub, in the file {@code scrub} of the server's own
 * directory. If the file is lost, the scrub starts again and finds the same damage. Thread-safe.
 */
final class ScrubNotes {
  private static final Logger LOG = LoggerFactory.getLogger(ScrubNotes.class);

  /** Stands for the pool among the names of volumes. */
  static final String POOL = "/pool";

  /** After a crash, the scrub repeats at most this much of its work. */
  private static final Duration SAVE_EVERY = Duration.ofSeconds(30);

  private final TwinFile<Stored> file;
  private final Time time;
  private final Map<String, Subject> subjects = new ConcurrentSkipListMap<>();
  private final Guard saving = new Guard();
  private Stored saved = new Stored(Map.of());
  private volatile long savedNanos;

  record Stored(Map<String, Subject> subjects) {}

  /**
   * A volume, or the pool.
   *
   * @param unreadSince when the last complete pass began, or when the subject was first noticed
   * @param pass the newest pass
   */
  record Subject(Instant unreadSince, Optional<Pass> pass, List<DamagedPlace> damage) {
    Subject with(Pass next) {
      return new Subject(next.at.isEmpty() ? next.began : unreadSince, Optional.of(next), damage);
    }

    Subject with(List<DamagedPlace> places) {
      return new Subject(unreadSince, pass, List.copyOf(places));
    }

    boolean isUnfinished() {
      return pass.flatMap(Pass::at).isPresent();
    }
  }

  /**
   * @param operation the operation that asked for the pass; empty if the pass began by itself
   * @param at empty once the pass is complete
   */
  record Pass(Optional<String> operation, Instant began, Optional<Position> at, Counts counts) {
    Pass at(Optional<Position> next, Counts more) {
      return new Pass(operation, began, next, counts.plus(more));
    }
  }

  /**
   * @param doneBytes progress, which includes the holes of a pool's files
   * @param repaired number of places that were rewritten from their second copy or from parity
   * @param lostStripes number of stripes that the pool could not repair
   */
  record Counts(long doneBytes, long readBytes, long repaired, long lostStripes) {
    static final Counts NONE = read(0);
    static final Counts REPAIRED = new Counts(0, 0, 1, 0);

    static Counts read(long bytes) {
      return new Counts(bytes, bytes, 0, 0);
    }

    Counts plus(Counts more) {
      return new Counts(
          doneBytes + more.doneBytes,
          readBytes + more.readBytes,
          repaired + more.repaired,
          lostStripes + more.lostStripes);
    }
  }

  ScrubNotes(Directory own, Time time) {
    this.file = new TwinFile<>(own, "scrub", Stored.class);
    this.time = time;
    this.savedNanos = time.nanos();
  }

  void load() {
    try (var _ = saving.hold()) {
      saved = file.load().orElse(saved);
      subjects.putAll(saved.subjects);
    } catch (IOException e) {
      LOG.warn("the scrub starts again, because its progress is unreadable: {}", e.getMessage());
    }
  }

  Optional<Subject> find(String name) {
    return Optional.ofNullable(subjects.get(name));
  }

  /** The subject, which is added if it is new. */
  Subject of(String name) {
    return change(name, before -> before);
  }

  Subject change(String name, UnaryOperator<Subject> change) {
    return subjects.compute(
        name,
        (_, before) ->
            change.apply(
                before == null ? new Subject(time.now(), Optional.empty(), List.of()) : before));
  }

  void keepOnly(Collection<String> names) {
    subjects.keySet().retainAll(Set.copyOf(names));
  }

  void saveIfDue() {
    if (time.nanos() - savedNanos >= SAVE_EVERY.toNanos()) save();
  }

  /** A failure does not stop the scrub, which is needed most when a disk is failing. */
  void save() {
    try (var _ = saving.hold()) {
      savedNanos = time.nanos();
      Stored now = new Stored(new TreeMap<>(subjects));
      if (!now.equals(saved)) file.publish(now);
      saved = now;
    } catch (IOException e) {
      LOG.warn("cannot save the progress of the scrub: {}", e.getMessage());
    }
  }
}
