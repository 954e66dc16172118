package io.backstay.lvm;

import io.backstay.hook.GuardProcess;
import io.backstay.seam.BlockDevice;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.Guard;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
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
  private final GuardProcess guard;
  private volatile Optional<PeriodicTask> watcher = Optional.empty();
  private final Guard lock = new Guard();
  private boolean closed;
  private Optional<LogicalVolume> fullPool = Optional.empty();

  private LvmSnapshot(LogicalVolume snapshot, BlockDevice device, GuardProcess guard) {
    this.snapshot = snapshot;
    this.device = device;
    this.guard = guard;
  }

  /**
   * @param pool a thin snapshot's pool, which is watched even while the backup is not reading
   */
  static LvmSnapshot watched(
      LogicalVolume snapshot,
      Optional<LogicalVolume> pool,
      BlockDevice device,
      GuardProcess guard,
      Time time) {
    LvmSnapshot open = new LvmSnapshot(snapshot, device, guard);
    pool.ifPresent(thin -> open.watch(thin, time));
    return open;
  }

  private void watch(LogicalVolume pool, Time time) {
    PeriodicTask.Body check =
        () -> {
          if (pool.isNearlyFull()) abandon(pool);
        };
    watcher =
        Optional.of(
            new PeriodicTask(
                time, "check the thin pool " + pool.fullName(), CHECK_INTERVAL, check));
    watcher.get().start();
  }

  private void abandon(LogicalVolume pool) throws IOException {
    try (var _ = lock.hold()) {
      fullPool = Optional.of(pool);
      close();
    }
  }

  @Override
  public void read(long offset, ByteBuffer into) throws IOException {
    try (var _ = lock.hold()) {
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
      return snapshot.isInvalid();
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
  public long nextData(long offset) {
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
    try (var _ = lock.hold()) {
      if (closed) return;
      closed = true;
      watcher.ifPresent(PeriodicTask::stop);
      try {
        device.close();
      } finally {
        guard.end();
      }
    }
  }

  @Override
  public String toString() {
    return snapshot.path();
  }
}
