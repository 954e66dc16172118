package io.backstay.archive.files;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The points whose file systems are open. Opening one takes between a second and a minute, so
 * readers share it, and it stays open for a while after the last of them.
 */
final class PointMountCache {
  private static final Logger LOG = LoggerFactory.getLogger(PointMountCache.class);

  static final int POINTS_MAX = 8;
  static final Duration IDLE_MAX = Duration.ofMinutes(5);

  /** A point's file systems, and the export that they are read from. */
  interface MountedPoint extends Closeable {
    FileSystemProvider.GuestDisk disk();

    /** False if an operator has closed the export. */
    boolean isExportOpen();
  }

  interface Opener {
    MountedPoint open(String volume, long gid)
        throws BackstayException, IOException, InterruptedException;
  }

  private record PointKey(String volume, long gid) {}

  private final Opener opener;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();

  /** The least recently used point comes first. */
  private final SequencedMap<PointKey, SharedMount> points = new LinkedHashMap<>();

  private boolean isClosed;

  PointMountCache(Opener opener, Env env) {
    this.opener = opener;
    this.env = env;
  }

  /**
   * Opens the point if necessary, in place of an idle one if the limit has been reached. The caller
   * must close the result once.
   *
   * @throws BackstayException {@code busy} if all open points are being read
   */
  SharedMount acquire(String volume, long gid)
      throws BackstayException, IOException, InterruptedException {
    PointKey key = new PointKey(volume, gid);
    Optional<SharedMount> evicted = Optional.empty();
    SharedMount point;
    try (var _ = lock.acquire()) {
      if (isClosed) throw ErrorCode.UNREACHABLE.exception("the archive is stopping");
      if (!points.containsKey(key) && points.size() == POINTS_MAX)
        evicted = Optional.of(points.remove(oldestIdle().key));
      point = points.computeIfAbsent(key, SharedMount::new);
      point.readers++;
    }
    try {
      evicted.ifPresent(SharedMount::discard);
      point.open();
      return point;
    } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
      point.close();
      throw e;
    }
  }

  private SharedMount oldestIdle() throws BackstayException {
    return points.values().stream()
        .filter(point -> point.readers == 0)
        .findFirst()
        .orElseThrow(() ->
            ErrorCode.BUSY
                .exception("too many restore points are being read")
                .found("%d, the limit".formatted(POINTS_MAX))
                .next("try again when a download has finished"));
  }

  void closeIdle() {
    long now = env.nanoTime();
    closeIf(point -> point.readers == 0 && now - point.usedNanos >= IDLE_MAX.toNanos());
  }

  void close() {
    try (var _ = lock.acquire()) {
      isClosed = true;
    }
    closeIf(_ -> true);
  }

  private void closeIf(Predicate<SharedMount> isDue) {
    List<SharedMount> due;
    try (var _ = lock.acquire()) {
      due = points.values().stream().filter(isDue).toList();
      due.forEach(point -> points.remove(point.key));
    }
    due.forEach(SharedMount::discard);
  }

  /** An open point. Each reader closes it once. */
  final class SharedMount implements AutoCloseable {
    private final PointKey key;
    private final CloseableLock openLock = new CloseableLock();
    private final AtomicReference<MountedPoint> opened = new AtomicReference<>();
    private int readers;
    private long usedNanos;

    private SharedMount(PointKey key) {
      this.key = key;
    }

    private void open() throws BackstayException, IOException, InterruptedException {
      try (var _ = openLock.acquireInterruptibly()) {
        MountedPoint known = opened.get();
        if (known != null && known.isExportOpen()) return;
        discard();
        opened.set(opener.open(key.volume(), key.gid()));
      }
    }

    FileSystemProvider.GuestDisk disk() throws IOException {
      MountedPoint known = opened.get();
      if (known == null) throw new IOException("the restore point was closed");
      return known.disk();
    }

    /** Stops the programs that read the point. The next reader opens it again. */
    void discard() {
      try (MountedPoint _ = opened.getAndSet(null)) {
        LOG.debug("closing the file systems of {}", key);
      } catch (IOException e) {
        LOG.warn("gid {} of {} was not closed cleanly", key.gid(), key.volume(), e);
      }
    }

    @Override
    public void close() {
      try (var _ = lock.acquire()) {
        readers--;
        usedNanos = env.nanoTime();
        if (points.remove(key, this) && (readers > 0 || opened.get() != null)) {
          points.putLast(key, this);
          return;
        }
      }
      discard();
    }
  }
}
