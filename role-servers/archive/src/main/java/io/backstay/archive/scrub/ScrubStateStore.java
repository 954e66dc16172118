package io.backstay.archive.scrub;

import io.backstay.metadata.MirroredFile;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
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
final class ScrubStateStore {
  private static final Logger LOG = LoggerFactory.getLogger(ScrubStateStore.class);

  /** Stands for the pool among the names of volumes. */
  static final String POOL = "/pool";

  /** After a crash, the scrub repeats at most this much of its work. */
  private static final Duration SAVE_INTERVAL = Duration.ofSeconds(30);

  private final MirroredFile<SavedState> file;
  private final Env env;
  private final Map<String, VolumeOrPoolState> subjects = new ConcurrentSkipListMap<>();
  private final CloseableLock saveLock = new CloseableLock();
  private SavedState saved = new SavedState(Map.of());
  private volatile long savedNanos;

  record SavedState(Map<String, VolumeOrPoolState> subjects) {}

  /**
   * A volume, or the pool.
   *
   * @param unreadSince when the last complete pass began, or when the subject was first noticed
   * @param pass the newest pass
   */
  record VolumeOrPoolState(
      Instant unreadSince, Optional<ScrubPass> pass, List<DamageLocation> damage) {
    VolumeOrPoolState with(ScrubPass next) {
      return new VolumeOrPoolState(
          next.at.isEmpty() ? next.began : unreadSince, Optional.of(next), damage);
    }

    VolumeOrPoolState with(List<DamageLocation> places) {
      return new VolumeOrPoolState(unreadSince, pass, List.copyOf(places));
    }

    boolean isUnfinished() {
      return pass.flatMap(ScrubPass::at).isPresent();
    }
  }

  /**
   * @param operation the operation that asked for the pass; empty if the pass began by itself
   * @param at empty once the pass is complete
   */
  record ScrubPass(
      Optional<String> operation, Instant began, Optional<ScrubPosition> at, Counts counts) {
    ScrubPass withProgress(Optional<ScrubPosition> next, Counts more) {
      return new ScrubPass(operation, began, next, counts.plus(more));
    }
  }

  /**
   * @param doneBytes progress, which includes the holes of a pool's files
   * @param repaired number of places that were rewritten from their second copy or from parity
   * @param lostStripes number of stripes that the pool could not repair
   */
  record Counts(long doneBytes, long readBytes, long repaired, long lostStripes) {
    static final Counts NONE = ofRead(0);
    static final Counts REPAIRED = new Counts(0, 0, 1, 0);

    static Counts ofRead(long bytes) {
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

  ScrubStateStore(Directory own, Env env) {
    this.file = new MirroredFile<>(own, "scrub", SavedState.class);
    this.env = env;
    this.savedNanos = env.nanoTime();
  }

  void load() {
    try (var _ = saveLock.acquire()) {
      saved = file.load().orElse(saved);
      subjects.putAll(saved.subjects);
    } catch (IOException e) {
      LOG.warn("the scrub starts again, because its progress is unreadable: {}", e.getMessage());
    }
  }

  Optional<VolumeOrPoolState> find(String name) {
    return Optional.ofNullable(subjects.get(name));
  }

  /** The subject, which is added if it is new. */
  VolumeOrPoolState findOrCreate(String name) {
    return update(name, before -> before);
  }

  VolumeOrPoolState update(String name, UnaryOperator<VolumeOrPoolState> change) {
    return subjects.compute(
        name,
        (_, before) ->
            change.apply(
                before == null
                    ? new VolumeOrPoolState(env.now(), Optional.empty(), List.of())
                    : before));
  }

  void retainOnly(Collection<String> names) {
    subjects.keySet().retainAll(Set.copyOf(names));
  }

  void saveIfDue() {
    if (env.nanoTime() - savedNanos >= SAVE_INTERVAL.toNanos()) save();
  }

  /** A failure does not stop the scrub, which is needed most when a disk is failing. */
  void save() {
    try (var _ = saveLock.acquire()) {
      savedNanos = env.nanoTime();
      SavedState now = new SavedState(new TreeMap<>(subjects));
      if (!now.equals(saved)) file.writeDurably(now);
      saved = now;
    } catch (IOException e) {
      LOG.warn("cannot save the progress of the scrub: {}", e.getMessage());
    }
  }
}
