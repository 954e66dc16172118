package io.backstay.archive.export;

import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Rule X8, copy-on-write, with a crash before each disk operation: flushed data survives,
 * acknowledged writes survive a process crash, and no block is incomplete.
 */
@Tag("campaign")
class CopyOnWriteLayerCrashIT {
  private static final boolean LONG = CaseSampler.isSoak();

  private enum Crash {
    POWER_LOSS,
    PROCESS_DEATH
  }

  @Test
  void aCrashBeforeAnyDiskOperationLosesNoAcknowledgedWrite() throws IOException {
    for (Crash crash : Crash.values()) {
      for (long seed = 1; seed <= (LONG ? 20 : 2); seed++) {
        int operations = new Trial(seed).live(25, Crash.POWER_LOSS, Integer.MAX_VALUE);
        for (int at = 1; at <= operations; at++) new Trial(seed).live(25, crash, at);
      }
    }
  }

  @Test
  void repeatedCrashesLoseNoAcknowledgedWrite() throws IOException {
    for (long seed = 1; seed <= (LONG ? 400 : 15); seed++) {
      Random random = new Random(seed);
      Trial trial = new Trial(seed);
      for (int i = 0; i < 30; i++) {
        Crash crash = random.nextInt(3) == 0 ? Crash.POWER_LOSS : Crash.PROCESS_DEATH;
        trial.live(15, crash, 1 + random.nextInt(120));
      }
    }
  }

  /** One disk, and the answers that its clients got. */
  private static final class Trial {
    private final long seed;
    private final Random random;
    private final MemoryDisk disk = new MemoryDisk();
    private final CopyOnWriteFixture fixture = new CopyOnWriteFixture(disk);
    private int operations;

    Trial(long seed) throws IOException {
      this.seed = seed;
      this.random = new Random(seed);
      fixture.create();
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
        fixture.open();
        fixture.check();
        for (int i = 0; i < changes; i++) fixture.changeRandomly(random);
        crash(crash);
      } catch (ProcessDiedError died) {
        // the intended crash
      }
      disk.beforeEachOperation(operation -> {});
      verify("seed %d, %s before operation %d".formatted(seed, crash, crashAt));
      return operations;
    }

    private void crash(Crash crash) {
      switch (crash) {
        case PROCESS_DEATH -> fixture.processDeath();
        case POWER_LOSS -> fixture.powerLoss(random);
      }
    }

    private void verify(String after) throws IOException {
      try {
        fixture.open();
        fixture.check();
      } catch (AssertionError wrong) {
        throw new AssertionError(after, wrong);
      }
      disk.killProcess();
    }
  }
}
