package io.backstay.archive.export;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BufferPool;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.DamagedDataException;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.wire.Reply;
import io.backstay.wire.VmRestoreReadCommand;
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
 * Serves the reads of storage servers that start a virtual machine from its backup. The borrower
 * keeps no state here: a point is opened and held at its first read, and released when it has been
 * idle for a while. So either side may be restarted or lost at any time.
 */
public final class VmRestoreReadService {
  private static final Logger LOG = LoggerFactory.getLogger(VmRestoreReadService.class);

  /** At this limit, the least recently used point is closed. */
  private static final int POINTS_MAX = 32;

  private static final Duration IDLE_MAX = Duration.ofSeconds(30);
  private static final String HOLDER = "borrow/";

  /** Limits the work for one extent. Holes are cheap to find, and a thin disk has huge ones. */
  private static final long DATA_BYTES_MAX = 64L << 20;

  private static final long HOLE_BYTES_MAX = 16L << 30;

  private record PointKey(String volume, long gid) {}

  private final PointProvider points;
  private final Env env;
  private final CloseableLock lock = new CloseableLock();

  /** The least recently used point comes first. */
  private final SequencedMap<PointKey, OpenPoint> open = new LinkedHashMap<>();

  private final Queue<ByteBuffer> pages = new ConcurrentLinkedQueue<>();
  private Optional<PeriodicTask> watcher = Optional.empty();

  public VmRestoreReadService(PointProvider points, Env env) {
    this.points = points;
    this.env = env;
  }

  /** Releases the holds of an earlier process. */
  public void releaseHoldsAtStartup() throws IOException {
    for (PointProvider.HeldPoint held : points.listHolds(HOLDER))
      points.releaseHold(held.volume(), held.holder());
  }

  public void stop() {
    try (var _ = lock.acquire()) {
      watcher.ifPresent(PeriodicTask::stop);
    }
    closeIf(_ -> true);
  }

  public Reply.RemoteBytes read(VmRestoreReadCommand.ReadRemoteBytes read)
      throws BackstayException, IOException {
    ByteBuffer page =
        Optional.ofNullable(pages.poll())
            .orElseGet(() -> BufferPool.allocateAligned(PointReader.PAGE_BYTES));
    try (OpenPoint point = acquire(new PointKey(read.volume(), read.gid()))) {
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
      return new Reply.RemoteBytes(Bytes.of(bytes.array()));
    } catch (DamagedDataException e) {
      throw ErrorCode.CORRUPT
          .exception("gid %d of %s is damaged".formatted(read.gid(), read.volume()))
          .found(e.getMessage())
          .next("backstay doctor " + read.volume());
    } finally {
      pages.add(page);
    }
  }

  public Reply.RemoteExtent mapExtent(VmRestoreReadCommand.FindRemoteExtent map)
      throws BackstayException, IOException {
    try (OpenPoint point = acquire(new PointKey(map.volume(), map.gid()))) {
      PointReader reader = point.reader;
      long from = map.offset();
      requireInside(reader, from, 1);
      long end = Math.min(reader.sizeBytes(), from + HOLE_BYTES_MAX);
      long data = Math.min(end, reader.nextDataOffset(from, end));
      if (data > from) return new Reply.RemoteExtent(from, data, true);
      long step = reader.extentGranularityBytes();
      long to = (from / step + 1) * step;
      while (to < end
          && to - from < DATA_BYTES_MAX
          && reader.nextDataOffset(to, Math.min(end, to + step)) == to) to += step;
      return new Reply.RemoteExtent(from, Math.min(to, end), false);
    }
  }

  private static void requireInside(PointReader reader, long offset, int lengthBytes)
      throws BackstayException {
    if (offset > reader.sizeBytes() - lengthBytes)
      throw ErrorCode.BAD_INPUT.exception(
          "offset %d is beyond the end of the point".formatted(offset));
  }

  /** The caller must close the result once. */
  private OpenPoint acquire(PointKey key) throws BackstayException, IOException {
    try (var _ = lock.acquire()) {
      OpenPoint point = open.remove(key);
      if (point == null) {
        closeIf(_ -> open.size() >= POINTS_MAX);
        point = openPoint(key);
      }
      open.putLast(key, point);
      point.users++;
      if (watcher.isEmpty())
        watcher =
            Optional.of(
                new PeriodicTask(env, "close idle restore points", IDLE_MAX, this::closeIdle)
                    .start());
      return point;
    }
  }

  private OpenPoint openPoint(PointKey key) throws BackstayException, IOException {
    points.hold(key.volume(), key.gid(), HOLDER + key.gid());
    try {
      return new OpenPoint(points.openHeldPoint(key.volume(), key.gid()));
    } catch (BackstayException | IOException | RuntimeException e) {
      points.releaseHold(key.volume(), HOLDER + key.gid());
      throw e;
    }
  }

  private void closeIdle() {
    closeIf(point -> env.nanoTime() - point.usedNanos >= IDLE_MAX.toNanos());
  }

  private void closeIf(Predicate<OpenPoint> isDue) {
    try (var _ = lock.acquire()) {
      for (PointKey key : List.copyOf(open.keySet())) {
        if (open.get(key).users > 0 || !isDue.test(open.get(key))) continue;
        try {
          open.remove(key).reader.close();
          points.releaseHold(key.volume(), HOLDER + key.gid());
        } catch (IOException e) {
          LOG.warn("gid {} of {} stays held until the next restart", key.gid(), key.volume(), e);
        }
      }
    }
  }

  private final class OpenPoint implements AutoCloseable {
    private final PointReader reader;
    private int users;
    private long usedNanos;

    OpenPoint(PointReader reader) {
      this.reader = reader;
    }

    @Override
    public void close() {
      try (var _ = lock.acquire()) {
        users--;
        usedNanos = env.nanoTime();
      }
    }
  }
}
