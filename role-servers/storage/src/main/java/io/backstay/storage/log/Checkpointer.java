package io.backstay.storage.log;

import io.backstay.platform.BlockDevice;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.wlog.SuperSector;
import java.io.IOException;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The thread that makes checkpoints, so that old log can be overwritten. Each step is durable
 * before the next:
 *
 * <pre>
 *   all log below L is applied
 *   flush the data device
 *   write the super sector with written = L: second copy, flush, first copy, flush
 *   log below oldest may be overwritten
 * </pre>
 *
 * <p>{@link LogRetention} computes {@code oldest}, which never exceeds {@code written}. Log that
 * was sent and is already below {@code written} can be released without a new flush. The data
 * device is flushed periodically, or earlier if the log is low on space, so a block that is often
 * overwritten reaches the disk only once.
 */
final class Checkpointer implements Runnable {
  private final CloseableLock storeLock = new CloseableLock();
  private final LogTail tail;
  private final LogDevice log;
  private final BlockDevice data;
  private final LogRetention retention;
  private final Duration interval;
  private final Env env;
  private volatile boolean stopped;

  /**
   * @param interval maximum time between two flushes of the data device
   */
  Checkpointer(
      LogTail tail,
      LogDevice log,
      BlockDevice data,
      LogRetention retention,
      Duration interval,
      Env env) {
    this.tail = tail;
    this.log = log;
    this.data = data;
    this.retention = retention;
    this.interval = interval;
    this.env = env;
  }

  @Override
  public void run() {
    WakeSignal wanted = tail.signals().space();
    long due = env.nanoTime() + interval.toNanos();
    try {
      while (!stopped && tail.failure().isEmpty()) {
        wanted.await(Duration.ofNanos(Math.max(0, due - env.nanoTime())));
        if (stopped) return;
        if (env.nanoTime() - due >= 0 || tail.position().needsCheckpoint()) {
          due = env.nanoTime() + interval.toNanos();
          checkpoint();
        } else {
          releaseApplied();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void stop() {
    stopped = true;
    tail.signals().space().signal();
  }

  void checkpoint() {
    moveTo(tail::appliedLsid);
  }

  /** Releases log that is already on the data device and no longer needed. */
  private void releaseApplied() {
    moveTo(() -> log.superSector().writtenLsid());
  }

  /** Does nothing after a device failure: a flush might succeed despite lost data. */
  private void moveTo(LongSupplier written) {
    storeLock.lock();
    try {
      if (tail.failure().isEmpty()) moveTo(written.getAsLong());
    } catch (IOException e) {
      // The stored position is unchanged, so a restart replays the log from there.
      tail.fail(e);
    } finally {
      storeLock.unlock();
    }
  }

  private void moveTo(long written) throws IOException {
    SuperSector before = log.superSector();
    if (written != before.writtenLsid()) flushData();
    int needed = LogRingAllocator.packBlocksMax(tail.memory().blocks()) + 1;
    long oldest = retention.computeOldest(before.oldestLsid(), written, tail.position(), needed);
    if (written != before.writtenLsid() || oldest != before.oldestLsid())
      store(before.withLsids(oldest, written));
  }

  private void flushData() throws IOException {
    tail.memory().setFlushMark(TailMemory.UnconfirmedFlushFlag.DATA);
    data.flush();
    tail.memory().clearFlushMark(TailMemory.UnconfirmedFlushFlag.DATA);
  }

  /** The super sector must be durable before any block below {@code oldest} is reused. */
  private void store(SuperSector sector) throws IOException {
    log.writeSuperSector(sector);
    tail.memory().setWrittenLsid(sector.writtenLsid());
    tail.onCheckpoint(sector.oldestLsid(), sector.writtenLsid());
  }

  /** Switches the log to a new session. All earlier log is already on the data device. */
  void beginSession(SuperSector session) throws IOException {
    try (var _ = storeLock.acquire()) {
      store(session);
    }
  }

  /** Records the new size of the volume. The data device already has this size. */
  void recordSize(long sectors) throws IOException {
    storeLock.lock();
    try {
      if (tail.failure().isPresent())
        throw new IOException(
            "a device failed before: " + tail.failure().get().getMessage(), tail.failure().get());
      flushData();
      log.writeSuperSector(log.superSector().withVolumeSectors(sectors));
    } catch (IOException e) {
      // A failed flush may have lost data, and it is unknown which size is durable.
      tail.fail(e);
      throw e;
    } finally {
      storeLock.unlock();
    }
  }
}
