package io.backstay.sim.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.nbd.Export;
import io.backstay.seam.Env;
import io.backstay.seam.WakeSignal;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.SimulatedTime;
import io.backstay.sim.Trace;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.storage.log.PartsOnDisk;
import io.backstay.twin.MemoryDisk;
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
class StandaloneClientTest {
  private static final int SEEDS = 30;
  private static final int BYTES = 1 << 20;
  private static final int TAIL_BYTES = 512 << 10;
  private static final Duration GATHERED = Duration.ofMillis(2);
  private static final Duration LONG = Duration.ofSeconds(10);

  /** A volume with its only client. */
  private static final class Ground {
    final Env env;
    final WakeSignal answered;
    final LoggedVolume volume;
    int writesOfData;
    int writesOfLog;
    boolean logIsSlow;

    Ground(Env env, MemoryDisk disk) throws Exception {
      this.env = env;
      this.answered = env.newSignal();
      disk.beforeEachOperation(this::before);
      LogContext context = PartsOnDisk.of(disk, env, new LogSettings(TAIL_BYTES, LONG));
      LoggedVolume.format(context, BYTES);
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

  private interface Story {
    void tell(Ground ground) throws Exception;
  }

  private static void tell(Story story) {
    for (long seed = 0; seed < SEEDS; seed++) tell(seed, story);
  }

  private static void tell(long seed, Story story) {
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
            story.tell(new Ground(new SimulatedTime(scheduler, process, () -> 0), disk));
            over[0] = true;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
    while (!over[0] && scheduler.escaped().isEmpty() && scheduler.step()) {}
    scheduler.abandonAll();
    assertThat(scheduler.escaped()).as("seed %d", seed).isEmpty();
    assertThat(over[0]).isTrue();
  }

  @Test
  void aLoneClientsLogIsWrittenBeforeItRequestsAFlush() {
    tell(ground -> {
      for (int block = 0; block < 3; block++) {
        ground.write(block);
        ground.flush();
        // The log writer waits for more writes.
        ground.env.sleep(Duration.ofNanos(1));
      }
      int written = ground.writesOfLog;
      ground.write(3);
      ground.env.sleep(Duration.ofNanos(1));
      assertThat(ground.writesOfLog).isGreaterThan(written);
      written = ground.writesOfLog;
      ground.flush();
      assertThat(ground.writesOfLog).isEqualTo(written);
    });
  }

  @Test
  void writesThatAreFlushedOneByOneAreAppliedTogether() {
    tell(ground -> {
      long begin = ground.env.nanoTime();
      for (int block = 0; block < 3; block++) {
        ground.write(block);
        ground.flush();
      }
      assertThat(ground.since(begin)).isZero();
      assertThat(ground.writesOfData).isZero();
      ground.env.sleep(GATHERED.plusNanos(1));
      assertThat(ground.writesOfData).isEqualTo(3);
    });
  }

  @Test
  void batchedWritesAreAppliedImmediatelyWhenTheirMemoryIsNeeded() {
    tell(ground -> {
      long begin = ground.env.nanoTime();
      ground.write(1);
      ground.flush();
      ground.logIsSlow = true;
      for (int block = 0; ground.writesOfData == 0; block++) ground.write(block);
      assertThat(ground.since(begin)).isZero();
    });
  }

  @Test
  void aStoppingVolumeDoesNotWaitForMoreWrites() {
    tell(ground -> {
      ground.write(1);
      ground.flush();
      long begin = ground.env.nanoTime();
      ground.volume.stop();
      assertThat(ground.since(begin)).isLessThan(GATHERED);
      assertThat(ground.writesOfData).isEqualTo(1);
    });
  }
}
