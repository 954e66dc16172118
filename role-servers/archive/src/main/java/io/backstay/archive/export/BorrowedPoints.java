package io.backstay.archive.export;

import io.backstay.model.Bytes;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.BufferPool;
import io.backstay.seam.DamagedDataException;
import io.backstay.seam.Guard;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.BorrowCommand;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the reads of storage servers that start a virtual machine from its backup (rule V13). The
 * borrower keeps no state here: a point is opened and held at its first read, and released when it
 * has been idle for a while. So either side may be restarted or lost at any time.
 */
public final class BorrowedPoints {
  private static final Logger LOG = LoggerFactory.getLogger(BorrowedPoints.class);

  /** At this limit, the least recently used point is closed. */
  private static final int POINTS_MAX = 32;

  private static final Duration IDLE_MAX = Duration.ofSeconds(30);
  private static final String HOLDER = "borrow/";

  /** Limits the work for one extent. Holes are cheap to find, and a thin disk has huge ones. */
  private static final long DATA_BYTES_MAX = 64L << 20;

  private static final long HOLE_BYTES_MAX = 16L << 30;

  private record Key(String volume, long gid) {}

  private final Points points;
  private final Time time;
  private final Guard lock = new Guard();

  /** The least recently used point comes first. */
  private final SequencedMap<Key, Open> open = new LinkedHashMap<>();

  private final Queue<ByteBuffer> pages = new ConcurrentLinkedQueue<>();
  private Optional<PeriodicTask> watcher = Optional.empty();

  public BorrowedPoints(Points points, Time time) {
    this.points = points;
    this.time = time;
  }

  /** Releases the holds of an earlier process. */
  public void start() throws IOException {
    for (Points.Held held : points.held(HOLDER)) points.release(held.volume(), held.holder());
  }

  public void stop() {
    try (var _ = lock.hold()) {
      watcher.ifPresent(PeriodicTask::stop);
    }
    closeIf(_ -> true);
  }

  public Reply.BorrowedBytes read(BorrowCommand.ReadBorrowed read)
      throws RefusedException, IOException {
    ByteBuffer page =
        Optional.ofNullable(pages.poll())
            .orElseGet(() -> BufferPool.aligned(PointReader.PAGE_BYTES));
    try (Open point = use(new Key(read.volume(), read.gid()))) {
      PointReader reader = point.reader;
      requireInside(reader, read.offset(), read.lengthBytes());
      ByteBuffer bytes = ByteBuffer.allocate(read.lengthBytes());
      while (bytes.hasRemaining()) {
        long at = read.offset() + bytes.position();
        int skipped = (int) (at % PointReader.PAGE_BYTES);
        int size = (int) Math.min(PointReader.PAGE_BYTES, reader.sizeBytes() - (at - skipped));
        reader.read(at - skipped, page.clear().limit(size));
        bytes.put(page.slice(skipped, Math.min(size - skipped, bytes.remaining())));
      }
      return new Reply.BorrowedBytes(Bytes.of(bytes.array()));
    } catch (DamagedDataException e) {
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.CORRUPT,
                  "gid %d of %s is damaged".formatted(read.gid(), read.volume()))
              .found(e.getMessage())
              .next("backstay doctor " + read.volume()));
    } finally {
      pages.add(page);
    }
  }

  public Reply.BorrowedExtent map(BorrowCommand.MapBorrowed map)
      throws RefusedException, IOException {
    try (Open point = use(new Key(map.volume(), map.gid()))) {
      PointReader reader = point.reader;
      long from = map.offset();
      requireInside(reader, from, 1);
      long end = Math.min(reader.sizeBytes(), from + HOLE_BYTES_MAX);
      long data = Math.min(end, reader.nextData(from, end));
      if (data > from) return new Reply.BorrowedExtent(from, data, true);
      long step = reader.extentBytes();
      long to = (from / step + 1) * step;
      while (to < end
          && to - from < DATA_BYTES_MAX
          && reader.nextData(to, Math.min(end, to + step)) == to) to += step;
      return new Reply.BorrowedExtent(from, Math.min(to, end), false);
    }
  }

  private static void requireInside(PointReader reader, long offset, int lengthBytes)
      throws RefusedException {
    if (offset > reader.sizeBytes() - lengthBytes)
      throw new RefusedException(
          RefusalCode.BAD_INPUT, "offset %d is beyond the end of the point".formatted(offset));
  }

  /** The caller must close the result once. */
  private Open use(Key key) throws RefusedException, IOException {
    try (var _ = lock.hold()) {
      Open point = open.remove(key);
      if (point == null) {
        closeIf(_ -> open.size() >= POINTS_MAX);
        point = opened(key);
      }
      open.putLast(key, point);
      point.users++;
      if (watcher.isEmpty())
        watcher =
            Optional.of(
                new PeriodicTask(time, "close idle restore points", IDLE_MAX, this::closeIdle)
                    .start());
      return point;
    }
  }

  private Open opened(Key key) throws RefusedException, IOException {
    points.hold(key.volume(), key.gid(), HOLDER + key.gid());
    try {
      return new Open(points.open(key.volume(), key.gid()));
    } catch (RefusedException | IOException | RuntimeException e) {
      points.release(key.volume(), HOLDER + key.gid());
      throw e;
    }
  }

  private void closeIdle() {
    closeIf(point -> time.nanos() - point.usedNanos >= IDLE_MAX.toNanos());
  }

  private void closeIf(Predicate<Open> isDue) {
    try (var _ = lock.hold()) {
      for (Key key : List.copyOf(open.keySet())) {
        if (open.get(key).users > 0 || !isDue.test(open.get(key))) continue;
        try {
          open.remove(key).reader.close();
          points.release(key.volume(), HOLDER + key.gid());
        } catch (IOException e) {
          LOG.warn("gid {} of {} stays held until the next restart", key.gid(), key.volume(), e);
        }
      }
    }
  }

  private final class Open implements AutoCloseable {
    private final PointReader reader;
    private int users;
    private long usedNanos;

    Open(PointReader reader) {
      this.reader = reader;
    }

    @Override
    public void close() {
      try (var _ = lock.hold()) {
        users--;
        usedNanos = time.nanos();
      }
    }
  }
}
