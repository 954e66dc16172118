package io.backstay.archive.points;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.metadata.MetadataFile;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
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
 * storage server. The report is kept in the volume's directory, so the age of a point is still
 * correct after a restart, even if that server is down.
 *
 * <p>Storage servers report every few seconds, but not every report is written to disk. After a
 * crash, a point may look older than it is, but never newer. A report applies to a point only if
 * the stored diffs lead exactly to the reported cut.
 */
final class QuietTimeTracker {
  private static final Logger LOG = LoggerFactory.getLogger(QuietTimeTracker.class);

  static final String FILE = "quiet";

  /** Minimum time between saved reports: each needs an fsync, and there may be many volumes. */
  static final Duration SAVE_INTERVAL = Duration.ofSeconds(10);

  private static final Comparator<QuietReport> ORDER =
      Comparator.comparingInt(QuietReport::session)
          .thenComparingLong(QuietReport::gid)
          .thenComparing(QuietReport::at);

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final Env env;
  private final Map<String, QuietReport> newest = new ConcurrentHashMap<>();

  /** The reports saved so far. Updated one at a time, while holding {@link #saveLock}. */
  private final Map<String, SavedReport> saved = new ConcurrentHashMap<>();

  private final CloseableLock saveLock = new CloseableLock();

  /** A report that there were no writes from this cut until this time. */
  record QuietReport(int session, long gid, Instant at) {}

  private record SavedReport(QuietReport quiet, long nanos) {}

  QuietTimeTracker(VolumeMetadataStore<ArchiveVolumeMetadata> store, Env env) {
    this.store = store;
    this.env = env;
  }

  /** Loads the saved report. An unreadable file counts as no evidence of a quiet period. */
  void load(String volume) {
    try {
      file(volume).load().ifPresent(quiet -> newest.put(volume, quiet));
    } catch (IOException e) {
      LOG.warn("{}: cannot read the volume's idle time: {}", volume, e.getMessage());
    }
  }

  private MetadataFile<QuietReport> file(String volume) throws IOException {
    return new MetadataFile<>(store.ensureVolumeDirectory(volume), FILE, QuietReport.class);
  }

  Optional<QuietReport> latest(String volume) {
    return Optional.ofNullable(newest.get(volume));
  }

  /** Records a report, unless it is an outdated one that arrived late through another proxy. */
  void record(String volume, QuietReport quiet) {
    if (store.get(volume).state() == ArchiveVolumeMetadata.State.CLEAR) return;
    newest.merge(
        volume, quiet, (report, other) -> ORDER.compare(report, other) < 0 ? other : report);
    // If another volume's report is being saved, skip this one: the next report will arrive soon.
    if (!saveLock.tryLock()) return;
    try {
      SavedReport last = saved.get(volume);
      if (last == null || env.nanoTime() - last.nanos >= SAVE_INTERVAL.toNanos()) save(volume);
    } finally {
      saveLock.unlock();
    }
  }

  private void save(String volume) {
    QuietReport now = newest.get(volume);
    SavedReport last = saved.get(volume);
    if (now == null || last != null && last.quiet.equals(now)) return;
    saved.put(volume, new SavedReport(now, env.nanoTime()));
    try {
      file(volume).writeDurably(now);
    } catch (IOException e) {
      LOG.warn("{}: cannot record the volume's idle time: {}", volume, e.getMessage());
    }
  }

  /** Saves all pending reports. */
  void stop() {
    try (var _ = saveLock.acquire()) {
      newest.keySet().forEach(this::save);
    }
  }

  /** Called when the file is handed over to a different volume. */
  void evict(String volume) {
    try (var _ = saveLock.acquire()) {
      newest.remove(volume);
      saved.remove(volume);
    }
  }

  /** Called after the volume has been deleted. */
  void remove(String volume) throws IOException {
    try (var _ = saveLock.acquire()) {
      evict(volume);
      store.ensureVolumeDirectory(volume).delete(FILE);
    }
  }
}
