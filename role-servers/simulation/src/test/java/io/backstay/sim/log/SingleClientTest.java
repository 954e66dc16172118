package io.backstay.sim.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.nbd.Export;
import io.backstay.platform.Env;
import io.backstay.platform.WakeSignal;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.Trace;
import io.backstay.storage.log.FakeLogContexts;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * A client that flushes after each write. Its log is written before the flush request. Durable log
 * is batched before it is applied, to leave the client more processor time, but no request ever
 * waits for this. Devices take no time in this test, so the elapsed time is the sum of all waits.
 */
class SingleClientTest {
  private static final int SEEDS = 30;
  private static final int BYTES = 1 << 20;
  private static final int TAIL_BYTES = 512 << 10;
  private static final Duration GATHERED = Duration.ofMillis(2);
  private static final Duration LONG = Duration.ofSeconds(10);

  /** A volume with its only client. */
  private static final class Fixture {
    final Env env;
    final WakeSignal answered;
    final LoggedVolume volume;
    int writesOfData;
    int writesOfLog;
    boolean logIsSlow;

    Fixture(Env env, MemoryDisk disk) throws Exception {
      this.env = env;
      this.answered = env.newSignal();
      disk.beforeEachOperation(this::before);
      LogContext context = FakeLogContexts.of(disk, env, new LogSettings(TAIL_BYTES, LONG));
      LoggedVolume.formatLog(context, BYTES);
      volume = LoggedVolume.open(context, false);
      env.sleep(GATHERED);
    }

    private void before(String operation) {
      boolean write = operation.startsWith("write ");
      if (write && operation.endsWith("/dev/data")) writesOfData++;
      if (write && operation.endsWith("/dev/log")) writesOfLog++;
      if (!write || !logIsSlow || !operation.endsWith("/dev/log")) return;
      try {
        env.sleep(LONG);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    void write(int block) throws InterruptedException {
      await(
          volume.write(
              block * 4096L,
              List.of(ByteBuffer.allocate(4096)),
              4096,
              false,
              _ -> answered.signal()));
    }

    void flush() throws InterruptedException {
      await(volume.flush(_ -> answered.signal()));
    }

    private void await(int result) throws InterruptedException {
      if (result == Export.DEFERRED) assertThat(answered.await(LONG)).isTrue();
    }

    Duration since(long nanos) {
      return Duration.ofNanos(env.nanoTime() - nanos);
    }
  }

  private interface WorldScenario {
    void run(Fixture fixture) throws Exception;
  }

  private static void runScenario(WorldScenario worldScenario) {
    for (long seed = 0; seed < SEEDS; seed++) runScenario(seed, worldScenario);
  }

  private static void runScenario(long seed, WorldScenario worldScenario) {
    SeededScheduler scheduler = new SeededScheduler(seed, new Trace(Optional.empty()));
    SimulatedProcess process = new SimulatedProcess("s1");
    MemoryDisk disk = new MemoryDisk();
    disk.addBlockDevice("/dev/data", BYTES);
    disk.addBlockDevice("/dev/log", 4 * TAIL_BYTES + (64 << 10));
    boolean[] over = new boolean[1];
    scheduler.fork(
        process,
        "story",
        () -> {
          try {
            worldScenario.run(new Fixture(new SimulatedEnv(scheduler, process, () -> 0), disk));
            over[0] = true;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
    while (!over[0] && scheduler.uncaughtErrors().isEmpty() && scheduler.step()) {}
    scheduler.abandonAll();
    assertThat(scheduler.uncaughtErrors()).as("seed %d", seed).isEmpty();
    assertThat(over[0]).isTrue();
  }

  @Test
  void aSingleClientsLogIsWrittenBeforeItRequestsAFlush() {
    runScenario(fixture -> {
      for (int block = 0; block < 3; block++) {
        fixture.write(block);
        fixture.flush();
        // The log writer waits for more writes.
        fixture.env.sleep(Duration.ofNanos(1));
      }
      int written = fixture.writesOfLog;
      fixture.write(3);
      fixture.env.sleep(Duration.ofNanos(1));
      assertThat(fixture.writesOfLog).isGreaterThan(written);
      written = fixture.writesOfLog;
      fixture.flush();
      assertThat(fixture.writesOfLog).isEqualTo(written);
    });
  }

  @Test
  void writesThatAreFlushedOneByOneAreAppliedTogether() {
    runScenario(fixture -> {
      long begin = fixture.env.nanoTime();
      for (int block = 0; block < 3; block++) {
        fixture.write(block);
        fixture.flush();
      }
      assertThat(fixture.since(begin)).isZero();
      assertThat(fixture.writesOfData).isZero();
      fixture.env.sleep(GATHERED.plusNanos(1));
      assertThat(fixture.writesOfData).isEqualTo(3);
    });
  }

  @Test
  void batchedWritesAreAppliedImmediatelyWhenTheirMemoryIsNeeded() {
    runScenario(fixture -> {
      long begin = fixture.env.nanoTime();
      fixture.write(1);
      fixture.flush();
      fixture.logIsSlow = true;
      for (int block = 0; fixture.writesOfData == 0; block++) fixture.write(block);
      assertThat(fixture.since(begin)).isZero();
    });
  }

  @Test
  void aStoppingVolumeDoesNotWaitForMoreWrites() {
    runScenario(fixture -> {
      fixture.write(1);
      fixture.flush();
      long begin = fixture.env.nanoTime();
      fixture.volume.stop();
      assertThat(fixture.since(begin)).isLessThan(GATHERED);
      assertThat(fixture.writesOfData).isEqualTo(1);
    });
  }
}
