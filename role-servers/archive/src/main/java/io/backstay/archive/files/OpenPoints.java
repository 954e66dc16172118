package io.backstay.archive.files;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Guard;
import io.backstay.seam.Time;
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
 * readers share it, and it stays open for a while after the last of them (rule W12).
 */
final class OpenPoints {
  private static final Logger LOG = LoggerFactory.getLogger(OpenPoints.class);

  static final int POINTS_MAX = 8;
  static final Duration IDLE_MAX = Duration.ofMinutes(5);

  /** A point's file systems, and the export that they are read from. */
  interface Opened extends Closeable {
    FileSystems.Disk disk();

    /** False if an operator has closed the export. */
    boolean isServed();
  }

  interface Opener {
    Opened open(String volume, long gid) throws RefusedException, IOException, InterruptedException;
  }

  private record Key(String volume, long gid) {}

  private final Opener opener;
  private final Time time;
  private final Guard lock = new Guard();

  /** The least recently used point comes first. */
  private final SequencedMap<Key, Shared> points = new LinkedHashMap<>();

  private boolean isClosed;

  OpenPoints(Opener opener, Time time) {
    this.opener = opener;
    this.time = time;
  }

  /**
   * Opens the point if necessary, in place of an idle one if the limit has been reached. The caller
   * must close the result once.
   *
   * @throws RefusedException {@code busy} if all open points are being read
   */
  Shared use(String volume, long gid) throws RefusedException, IOException, InterruptedException {
    Key key = new Key(volume, gid);
    Optional<Shared> evicted = Optional.empty();
    Shared point;
    try (var _ = lock.hold()) {
      if (isClosed) throw new RefusedException(RefusalCode.UNREACHABLE, "the archive is stopping");
      if (!points.containsKey(key) && points.size() == POINTS_MAX)
        evicted = Optional.of(points.remove(oldestIdle().key));
      point = points.computeIfAbsent(key, Shared::new);
      point.readers++;
    }
    try {
      evicted.ifPresent(Shared::discard);
      point.open();
      return point;
    } catch (RefusedException | IOException | InterruptedException | RuntimeException e) {
      point.close();
      throw e;
    }
  }

  private Shared oldestIdle() throws RefusedException {
    return points.values().stream()
        .filter(point -> point.readers == 0)
        .findFirst()
        .orElseThrow(() ->
            new RefusedException(
                Refusal.of(RefusalCode.BUSY, "too many restore points are being read")
                    .found("%d, the limit".formatted(POINTS_MAX))
                    .next("try again when a download has finished")));
  }

  void closeIdle() {
    long now = time.nanos();
    closeIf(point -> point.readers == 0 && now - point.usedNanos >= IDLE_MAX.toNanos());
  }

  void close() {
    try (var _ = lock.hold()) {
      isClosed = true;
    }
    closeIf(_ -> true);
  }

  private void closeIf(Predicate<Shared> isDue) {
    List<Shared> due;
    try (var _ = lock.hold()) {
      due = points.values().stream().filter(isDue).toList();
      due.forEach(point -> points.remove(point.key));
    }
    due.forEach(Shared::discard);
  }

  /** An open point. Each reader closes it once. */
  final class Shared implements AutoCloseable {
    private final Key key;
    private final Guard opening = new Guard();
    private final AtomicReference<Opened> opened = new AtomicReference<>();
    private int readers;
    private long usedNanos;

    private Shared(Key key) {
      this.key = key;
    }

    private void open() throws RefusedException, IOException, InterruptedException {
      try (var _ = opening.holdInterruptibly()) {
        Opened known = opened.get();
        if (known != null && known.isServed()) return;
        discard();
        opened.set(opener.open(key.volume(), key.gid()));
      }
    }

    FileSystems.Disk disk() throws IOException {
      Opened known = opened.get();
      if (known == null) throw new IOException("the restore point was closed");
      return known.disk();
    }

    /** Stops the programs that read the point. The next reader opens it again. */
    void discard() {
      try (Opened _ = opened.getAndSet(null)) {
        LOG.debug("closing the file systems of {}", key);
      } catch (IOException e) {
        LOG.warn("gid {} of {} was not closed cleanly", key.gid(), key.volume(), e);
      }
    }

    @Override
    public void close() {
      try (var _ = lock.hold()) {
        readers--;
        usedNanos = time.nanos();
        if (points.remove(key, this) && (readers > 0 || opened.get() != null)) {
          points.putLast(key, this);
          return;
        }
      }
      discard();
    }
  }
}
