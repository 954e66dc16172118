package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.metadata.MetadataFile;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
import io.backstay.volume.VolumeStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores how long each volume has gone without writes since its newest cut, as reported by its
 * storage server (rule M4). The report is kept in the volume's directory, so the age of a point is
 * still correct after a restart, even if that server is down.
 *
 * <p>Storage servers report every few seconds, but not every report is written to disk. After a
 * crash, a point may look older than it is, but never newer. A report applies to a point only if
 * the stored diffs lead exactly to the reported cut.
 */
final class QuietTimes {
  private static final Logger LOG = LoggerFactory.getLogger(QuietTimes.class);

  static final String FILE = "quiet";

  /** Minimum time between saved reports: each needs an fsync, and there may be many volumes. */
  static final Duration NOTE_EVERY = Duration.ofSeconds(10);

  private static final Comparator<Quiet> ORDER =
      Comparator.comparingInt(Quiet::session)
          .thenComparingLong(Quiet::gid)
          .thenComparing(Quiet::at);

  private final VolumeStore<ArchiveVolume> store;
  private final Time time;
  private final Map<String, Quiet> newest = new ConcurrentHashMap<>();

  /** The reports saved so far. Updated one at a time, while holding {@link #noting}. */
  private final Map<String, Noted> noted = new ConcurrentHashMap<>();

  private final Guard noting = new Guard();

  /** A report that there were no writes from this cut until this time. */
  record Quiet(int session, long gid, Instant at) {}

  private record Noted(Quiet quiet, long nanos) {}

  QuietTimes(VolumeStore<ArchiveVolume> store, Time time) {
    this.store = store;
    this.time = time;
  }

  /** Loads the saved report. An unreadable file counts as no evidence of a quiet period. */
  void start(String volume) {
    try {
      file(volume).load().ifPresent(quiet -> newest.put(volume, quiet));
    } catch (IOException e) {
      LOG.warn("{}: cannot read the volume's idle time: {}", volume, e.getMessage());
    }
  }

  private MetadataFile<Quiet> file(String volume) throws IOException {
    return new MetadataFile<>(store.directory(volume), FILE, Quiet.class);
  }

  Optional<Quiet> of(String volume) {
    return Optional.ofNullable(newest.get(volume));
  }

  /** Records a report, unless it is an outdated one that arrived late through another proxy. */
  void said(String volume, Quiet quiet) {
    if (store.get(volume).state() == ArchiveVolume.State.CLEAR) return;
    newest.merge(volume, quiet, (one, other) -> ORDER.compare(one, other) < 0 ? other : one);
    // If another volume's report is being saved, skip this one: the next report will arrive soon.
    if (!noting.tryLock()) return;
    try {
      Noted last = noted.get(volume);
      if (last == null || time.nanos() - last.nanos >= NOTE_EVERY.toNanos()) note(volume);
    } finally {
      noting.unlock();
    }
  }

  private void note(String volume) {
    Quiet now = newest.get(volume);
    Noted last = noted.get(volume);
    if (now == null || last != null && last.quiet.equals(now)) return;
    noted.put(volume, new Noted(now, time.nanos()));
    try {
      file(volume).publish(now);
    } catch (IOException e) {
      LOG.warn("{}: cannot record the volume's idle time: {}", volume, e.getMessage());
    }
  }

  /** Saves all pending reports. */
  void stop() {
    try (var _ = noting.hold()) {
      newest.keySet().forEach(this::note);
    }
  }

  /** Called when the file is handed over to a different volume. */
  void release(String volume) {
    try (var _ = noting.hold()) {
      newest.remove(volume);
      noted.remove(volume);
    }
  }

  /** Called after the volume has been cleared. */
  void forget(String volume) throws IOException {
    try (var _ = noting.hold()) {
      release(volume);
      store.directory(volume).delete(FILE);
    }
  }
}
