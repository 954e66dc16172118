package io.backstay.lvm;

import io.backstay.hook.CleanupProcess;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.CannotFreezeException;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;

/**
 * An open snapshot, which is removed when it is closed. If it runs out of space, reads fail with a
 * {@link CannotFreezeException}, and its origin is not affected.
 */
final class LvmSnapshot implements BlockDevice {
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  private final LogicalVolume snapshot;
  private final BlockDevice device;
  private final CleanupProcess guard;
  private volatile Optional<PeriodicTask> watcher = Optional.empty();
  private final CloseableLock lock = new CloseableLock();
  private boolean closed;
  private Optional<LogicalVolume> fullPool = Optional.empty();

  private LvmSnapshot(LogicalVolume snapshot, BlockDevice device, CleanupProcess guard) {
    this.snapshot = snapshot;
    this.device = device;
    this.guard = guard;
  }

  /**
   * @param pool a thin snapshot's pool, which is watched even while the backup is not reading
   */
  static LvmSnapshot openMonitored(
      LogicalVolume snapshot,
      Optional<LogicalVolume> pool,
      BlockDevice device,
      CleanupProcess guard,
      Env env) {
    LvmSnapshot open = new LvmSnapshot(snapshot, device, guard);
    pool.ifPresent(thin -> open.watch(thin, env));
    return open;
  }

  private void watch(LogicalVolume pool, Env env) {
    PeriodicTask.Body check =
        () -> {
          if (pool.isNearlyFull()) abandon(pool);
        };
    watcher =
        Optional.of(
            new PeriodicTask(env, "check the thin pool " + pool.fullName(), CHECK_INTERVAL, check));
    watcher.get().start();
  }

  private void abandon(LogicalVolume pool) throws IOException {
    try (var _ = lock.acquire()) {
      fullPool = Optional.of(pool);
      close();
    }
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    try (var _ = lock.acquire()) {
      if (fullPool.isPresent())
        throw new CannotFreezeException(
            "the snapshot was removed because the thin pool %s is %d%% full"
                .formatted(fullPool.get().fullName(), LogicalVolume.POOL_PERCENT_MAX),
            "enlarge the pool with lvextend, and repeat the backup");
      readValid(offset, into);
    }
  }

  private void readValid(long offset, ByteBuffer into) throws IOException {
    try {
      device.read(offset, into);
    } catch (IOException e) {
      if (!hasOverflowed()) throw e;
      throw new CannotFreezeException(
          "the snapshot overflowed, because too much was written during the backup",
          "add free space to the volume group %s, or back up at a quieter time"
              .formatted(snapshot.group()));
    }
  }

  private boolean hasOverflowed() throws IOException {
    try {
      return snapshot.isInvalidatedSnapshot();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @Override
  public long sizeBytes() {
    return device.sizeBytes();
  }

  @Override
  public int alignmentBytes() {
    return device.alignmentBytes();
  }

  /** A block device does not report holes. */
  @Override
  public long nextDataOffset(long offset) {
    return offset;
  }

  @Override
  public void write(long offset, ByteBuffer from) throws IOException {
    device.write(offset, from);
  }

  @Override
  public void zero(long offset, long lengthBytes) throws IOException {
    device.zero(offset, lengthBytes);
  }

  @Override
  public void flush() throws IOException {
    device.flush();
  }

  @Override
  public void close() throws IOException {
    try (var _ = lock.acquire()) {
      if (closed) return;
      closed = true;
      watcher.ifPresent(PeriodicTask::stop);
      try {
        device.close();
      } finally {
        guard.triggerCleanupAndWait();
      }
    }
  }

  @Override
  public String toString() {
    return snapshot.path();
  }
}
