package io.backstay.archive.export;

import io.backstay.twin.MemoryDisk;
import io.backstay.twin.ProcessDiedError;
import io.backstay.twin.Sample;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Rule X8, copy-on-write, with a crash before each disk operation: flushed data survives,
 * acknowledged writes survive a process crash, and no block is incomplete.
 */
@Tag("campaign")
class WriteLayerCrashIT {
  private static final boolean LONG = Sample.isSoak();

  private enum Crash {
    POWER_LOSS,
    PROCESS_DEATH
  }

  @Test
  void aCrashBeforeAnyDiskOperationLosesNoAcknowledgedWrite() throws IOException {
    for (Crash crash : Crash.values()) {
      for (long seed = 1; seed <= (LONG ? 20 : 2); seed++) {
        int operations = new Life(seed).live(25, Crash.POWER_LOSS, Integer.MAX_VALUE);
        for (int at = 1; at <= operations; at++) new Life(seed).live(25, crash, at);
      }
    }
  }

  @Test
  void repeatedCrashesLoseNoAcknowledgedWrite() throws IOException {
    for (long seed = 1; seed <= (LONG ? 400 : 15); seed++) {
      Random random = new Random(seed);
      Life life = new Life(seed);
      for (int i = 0; i < 30; i++) {
        Crash crash = random.nextInt(3) == 0 ? Crash.POWER_LOSS : Crash.PROCESS_DEATH;
        life.live(15, crash, 1 + random.nextInt(120));
      }
    }
  }

  /** One disk, and the answers that its clients got. */
  private static final class Life {
    private final long seed;
    private final Random random;
    private final MemoryDisk disk = new MemoryDisk();
    private final LayerGround ground = new LayerGround(disk);
    private int operations;

    Life(long seed) throws IOException {
      this.seed = seed;
      this.random = new Random(seed);
      ground.create();
    }

    /**
     * Opens the layer, checks it and changes it, until the crash at the given disk operation or
     * until the end. Then checks it again. Returns the number of disk operations.
     */
    int live(int changes, Crash crash, int crashAt) throws IOException {
      operations = 0;
      disk.beforeEachOperation(operation -> {
        if (++operations == crashAt) crash(crash);
      });
      try {
        ground.open();
        ground.check();
        for (int i = 0; i < changes; i++) ground.change(random);
        crash(crash);
      } catch (ProcessDiedError died) {
        // the intended crash
      }
      disk.beforeEachOperation(operation -> {});
      poll("seed %d, %s before operation %d".formatted(seed, crash, crashAt));
      return operations;
    }

    private void crash(Crash crash) {
      switch (crash) {
        case PROCESS_DEATH -> ground.processDeath();
        case POWER_LOSS -> ground.powerLoss(random);
      }
    }

    private void poll(String after) throws IOException {
      try {
        ground.open();
        ground.check();
      } catch (AssertionError wrong) {
        throw new AssertionError(after, wrong);
      }
      disk.processDeath();
    }
  }
}
