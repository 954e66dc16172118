package io.backstay.sim.log;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.BufferPool;
import io.backstay.platform.Env;
import io.backstay.sim.InvariantViolation;
import io.backstay.storage.log.LoggedVolume;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/**
 * Enlarges the volume in some worlds (rule L9), in one of four ways: normally; only the data
 * device; only the size, which is refused; or with a device that another program has enlarged,
 * leaving stale data past the previous end. The process may die at any operation.
 */
final class ResizeWorkload {
  /** Maximum growth in blocks of 4 KiB, in one step and in total. */
  private static final int BLOCKS_MAX = 40;

  private static final int GROWN_BLOCKS_MAX = 160;
  private static final int OPERATIONS_MAX = 24;
  private static final int BLOCK_BYTES = 4096;

  private final LogWorld world;
  private final MemoryDisk disk;

  /** A separate random source, so that this class does not affect worlds without growth. */
  private final RandomGenerator random;

  private final boolean possible;
  private final int sectorsMax;
  private Thread at;
  private int left;
  private boolean outside;
  private int resizeCount;

  ResizeWorkload(long seed, LogWorld world, MemoryDisk disk, int sectors) {
    this.world = world;
    this.disk = disk;
    this.random = RandomGeneratorFactory.of("L64X128MixRandom").create(seed * 31 + 5);
    this.possible = random.nextInt(3) == 0;
    this.sectorsMax = possible ? sectors + GROWN_BLOCKS_MAX * 8 : sectors;
  }

  /** The maximum number of sectors of the volume. */
  int sectorsMax() {
    return sectorsMax;
  }

  /** Number of reported sizes. */
  int resizeCount() {
    return resizeCount;
  }

  /** The data device: a file if it will be enlarged. */
  void createDevice(long bytes) throws IOException {
    if (!possible) {
      disk.addBlockDevice(LogWorld.DATA, bytes);
      return;
    }
    MemoryDisk.Mount maker = disk.mount("maker");
    maker.directory(Path.of(LogWorld.DATA).getParent().toString());
    maker.devices().create(LogWorld.DATA, bytes).close();
  }

  /**
   * Whether the process ends before this operation. Only operations of the resizing thread count.
   */
  boolean exitsBefore() {
    return at != null && at.equals(Thread.currentThread()) && left-- == 0;
  }

  /**
   * Whether another program is doing the resize. If so, it happens instantly and without faults.
   */
  boolean isExternal() {
    return outside;
  }

  /** Resizes the volume during one process. */
  final class ResizerTask {
    private final LoggedVolume volume;
    private final Env env;
    private boolean stopping;

    private ResizerTask(LoggedVolume volume, Env env) {
      this.volume = volume;
      this.env = env;
    }

    void start() {
      if (possible) env.startVirtualThread("resizes", this::run);
    }

    /** From now on, refusals and failures are expected. */
    void stopping() {
      stopping = true;
    }

    private void run() {
      at = null;
      try {
        for (int many = random.nextInt(4); many > 0 && !stopping; many--) {
          env.sleep(Duration.ofNanos(random.nextLong(1L << random.nextInt(20, 35)) + 1));
          if (stopping) return;
          left = random.nextInt(OPERATIONS_MAX);
          if (!world.areFaultsDisabled() && random.nextInt(4) == 0) at = Thread.currentThread();
          resize();
          at = null;
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void resize() throws InterruptedException {
      long now = volume.sizeBytes();
      long wanted =
          Math.min(
              now + (1L + random.nextInt(BLOCKS_MAX)) * BLOCK_BYTES,
              (long) sectorsMax * VolumeHistory.SECTOR_BYTES);
      if (wanted == now) return;
      switch (random.nextInt(8)) {
        case 0 -> lengthen(wanted);
        case 1 -> resize(wanted);
        case 2 -> shrink(now - BLOCK_BYTES);
        case 3, 4 -> {
          administratorLengthens(wanted);
          resize(wanted);
        }
        default -> {
          lengthen(wanted);
          resize(wanted);
        }
      }
    }

    private void lengthen(long bytes) throws InterruptedException {
      world.trace("the data device is to have %d bytes".formatted(bytes));
      attempt(() -> volume.extendDataDevice(bytes), code -> false);
    }

    private void resize(long bytes) throws InterruptedException {
      boolean fits = deviceBytes() >= bytes;
      world.trace("the volume is to have %d bytes; there is room: %s".formatted(bytes, fits));
      world.history().onResizeRequested(bytes);
      boolean took =
          attempt(() -> volume.resize(bytes), code -> code == ErrorCode.TOO_SMALL && !fits);
      if (!took) return;
      if (!fits)
        throw new InvariantViolation("L9", "a volume of %d bytes on less".formatted(bytes));
      world.history().onSizeObserved(volume.sizeBytes());
      if (volume.sizeBytes() < bytes)
        throw new InvariantViolation(
            "L9", "%d bytes were asked for and not taken".formatted(bytes));
      resizeCount++;
    }

    private void shrink(long bytes) throws InterruptedException {
      world.trace("the volume is to shrink to %d bytes".formatted(bytes));
      boolean took = attempt(() -> volume.resize(bytes), code -> code == ErrorCode.WOULD_SHRINK);
      if (took) throw new InvariantViolation("L9", "it shrank to %d bytes".formatted(bytes));
    }

    /** Returns true if it succeeded. */
    private boolean attempt(Attempt call, Predicate<ErrorCode> expected)
        throws InterruptedException {
      try {
        call.run();
        return true;
      } catch (BackstayException e) {
        world.trace("refused: " + e.getMessage());
        if (!stopping && !expected.test(e.error().code()))
          throw new InvariantViolation("L9", "a size was refused: " + e);
      } catch (IOException e) {
        world.trace("it failed: " + e.getMessage());
        if (!stopping && !world.mayFail())
          throw new InvariantViolation("9", "no size, and nothing is wrong: " + e);
      }
      return false;
    }
  }

  private interface Attempt {
    void run() throws BackstayException, IOException, InterruptedException;
  }

  ResizerTask newTask(LoggedVolume volume, Env env) {
    return new ResizerTask(volume, env);
  }

  private long deviceBytes() {
    return inspect(device -> device.sizeBytes());
  }

  /** Extends the device durably. The new part contains stale data. */
  private void administratorLengthens(long bytes) {
    inspect(device -> {
      long end = (device.refreshSize() + BLOCK_BYTES - 1) & -BLOCK_BYTES;
      if (bytes <= end) return end;
      world.trace("another program makes the data device %d bytes long".formatted(bytes));
      device.extend(bytes);
      ByteBuffer old = BufferPool.allocateAligned(BLOCK_BYTES);
      while (old.hasRemaining()) old.put((byte) 0xA5);
      for (long at = end; at < bytes; at += BLOCK_BYTES)
        if (random.nextInt(3) == 0) device.write(at, old.rewind());
      device.flush();
      return bytes;
    });
  }

  private interface DeviceAccess {
    long apply(BlockDevice device) throws IOException;
  }

  private long inspect(DeviceAccess action) {
    outside = true;
    disk.faultsEnabled(false);
    try (BlockDevice device = disk.mount("administrator").devices().openWritable(LogWorld.DATA)) {
      return action.apply(device);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    } finally {
      disk.faultsEnabled(true);
      outside = false;
    }
  }
}
