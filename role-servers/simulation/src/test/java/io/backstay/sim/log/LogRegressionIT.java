package io.backstay.sim.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.LogFullPolicy;
import io.backstay.nbd.Errno;
import io.backstay.nbd.Export;
import io.backstay.platform.Env;
import io.backstay.sim.SeededScheduler;
import io.backstay.sim.SimulatedEnv;
import io.backstay.sim.SimulatedProcess;
import io.backstay.sim.Trace;
import io.backstay.storage.log.FakeLogContexts;
import io.backstay.storage.log.LogContext;
import io.backstay.storage.log.LogSessionStatus;
import io.backstay.storage.log.LogSettings;
import io.backstay.storage.log.LoggedVolume;
import io.backstay.wlog.SessionUuid;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Regression tests for bugs found by random simulations of a logged volume. Each has its own test,
 * because a seed produces a different sequence whenever the code changes.
 */
class LogRegressionIT {
  private static final int TAIL_BYTES = 128 << 10;
  private static final int RING_BYTES = 4 * TAIL_BYTES;
  private static final int BYTES = 1 << 20;
  private static final Duration SECOND = Duration.ofSeconds(1);

  private interface WorldScenario {
    void run(Env env, MemoryDisk disk, LogContext context) throws Exception;
  }

  private static void runScenario(long seed, LogFullPolicy onFull, WorldScenario worldScenario) {
    Trace trace = new Trace(Optional.empty());
    SeededScheduler scheduler = new SeededScheduler(seed, trace);
    SimulatedProcess process = new SimulatedProcess("s1");
    MemoryDisk disk = new MemoryDisk();
    disk.addBlockDevice("/dev/data", BYTES);
    disk.addBlockDevice("/dev/log", RING_BYTES + (64 << 10));
    boolean[] over = new boolean[1];
    scheduler.fork(
        process,
        "story",
        () -> {
          Env env = new SimulatedEnv(scheduler, process, () -> 0);
          LogContext context =
              FakeLogContexts.of(
                  disk, env, new LogSettings(TAIL_BYTES, SECOND, SECOND, onFull, 64 << 10));
          try {
            LoggedVolume.formatLog(context, BYTES);
            worldScenario.run(env, disk, context);
            over[0] = true;
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        });
    while (!over[0] && scheduler.uncaughtErrors().isEmpty() && scheduler.step())
      assertThat(scheduler.steps()).as("%s", scheduler.stacks()).isLessThan(20_000);
    scheduler.abandonAll();
    assertThat(scheduler.uncaughtErrors()).as("seed %d:%n%s", seed, trace.lastLines()).isEmpty();
    assertThat(over[0]).isTrue();
  }

  private static int write(LoggedVolume volume, int block, List<Integer> answers) {
    return volume.write(
        block * 4096L, List.of(ByteBuffer.allocate(4096).putLong(0, 7)), 4096, false, answers::add);
  }

  /** Rule L6. Past bug: a stop waited for writers that were waiting for space in a full log. */
  @Test
  void aVolumeStopsEvenWhileWritersWaitForSpace() {
    runScenario(
        1,
        LogFullPolicy.BLOCK,
        (env, disk, context) -> {
          LoggedVolume volume = LoggedVolume.open(context, false);
          volume.startShippingSession(1, new SessionUuid(1, 1), 0);
          List<Integer> answers = new ArrayList<>();
          int asked = 0;
          while (asked - answers.size() < 10 || !volume.logWatermarks().full()) {
            if (write(volume, asked % 256, answers) == Export.DONE) answers.add(Export.DONE);
            if (++asked % 16 == 0) env.sleep(SECOND);
          }
          volume.stop();
          assertThat(answers).hasSize(asked);
          assertThat(answers.getLast()).isEqualTo(Errno.ESHUTDOWN);
          LoggedVolume.open(context, false).stop();
        });
  }

  /** Rule M1. Past bug: a timer cut during a stop killed its thread with an error. */
  @Test
  void aVolumeStopsEvenWhenACutIsDue() {
    for (long seed = 0; seed < 60; seed++) {
      runScenario(
          seed,
          LogFullPolicy.OVERFLOW,
          (env, disk, context) -> {
            LoggedVolume volume = LoggedVolume.open(context, false);
            volume.startShippingSession(1, new SessionUuid(1, 1), 0);
            write(volume, 1, new ArrayList<>());
            env.sleep(SECOND);
            volume.stop();
          });
    }
  }

  /**
   * Rule M2. Past bug: a timer cut took the first gid of the session that was about to start. This
   * interrupted the switch, and the volume was served although it was recorded as closed, so its
   * next start would have lost the tail.
   */
  @Test
  void aCutMadeWhileASessionStartsGetsItsGidOrComesTooLate() {
    for (long seed = 0; seed < 100; seed++) {
      Duration before = Duration.ofMillis(1000 - seed % 25);
      runScenario(
          seed,
          LogFullPolicy.OVERFLOW,
          (env, disk, context) -> {
            LoggedVolume volume = LoggedVolume.open(context, false);
            volume.startShippingSession(1, new SessionUuid(1, 1), 0);
            env.sleep(before);
            write(volume, 1, new ArrayList<>());
            try {
              volume.startShippingSession(2, new SessionUuid(2, 2), 1);
            } catch (BackstayException e) {
              assertThat(e.error().code()).isEqualTo(ErrorCode.VERSION_CONFLICT);
              assertThat(volume.sessionStatus().cuts()).hasSize(2);
            }
            assertThat(volume.takeSnapshot(Optional.empty(), Optional.empty()).gid()).isEqualTo(2);
            volume.stop();
          });
    }
  }

  /**
   * Rule M2. Past bug: after a device failure, a cut request was answered with the advice to make a
   * full backup.
   */
  @Test
  void aCutFailsWithTheReasonAfterADeviceFailure() {
    runScenario(
        1,
        LogFullPolicy.OVERFLOW,
        (env, disk, context) -> {
          LoggedVolume volume = LoggedVolume.open(context, false);
          volume.startShippingSession(1, new SessionUuid(1, 1), 0);
          disk.failWrites("/dev/log", 0, Long.MAX_VALUE);
          write(volume, 1, new ArrayList<>());
          for (int i = 0; i < 2; i++) {
            assertThatThrownBy(() -> volume.takeSnapshot(Optional.empty(), Optional.empty()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("/dev/log");
            env.sleep(SECOND);
          }
        });
  }

  /**
   * Rule L6. Past bug: a log whose overflow could not be recorded was not discarded, but its cuts
   * were refused.
   */
  @Test
  void theVolumeStaysProtectedWhileTheOverflowMarkCannotBeWritten() {
    for (long seed = 0; seed < 20; seed++) {
      runScenario(
          seed,
          LogFullPolicy.OVERFLOW,
          (env, disk, context) -> {
            LoggedVolume volume = LoggedVolume.open(context, false);
            volume.startShippingSession(1, new SessionUuid(1, 1), 0);
            for (String file : List.of("cuts", "cuts.tmp"))
              disk.failWrites("/server/vol0/" + file, 0, Long.MAX_VALUE);
            List<Integer> answers = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
              write(volume, i % 256, answers);
              if (i % 8 == 0) env.sleep(Duration.ofMillis(30));
            }
            assertThatThrownBy(() -> volume.takeSnapshot(Optional.empty(), Optional.empty()))
                .isInstanceOf(IOException.class);
            assertThat(volume.sessionStatus().isRetainingLog()).isTrue();
            disk.clearFaults();
            env.sleep(Duration.ofSeconds(5));
            assertThat(volume.sessionStatus().discarded()).isPresent();
            assertThat(answers).doesNotContain(Errno.EIO, Errno.ESHUTDOWN);
            volume.stop();
          });
    }
  }

  /**
   * Rule M2. Past bug: a full disk left half an entry in the cuts file. The next process took it
   * for damage and dropped the session, with all the log that had not been sent yet.
   */
  @Test
  void theSessionSurvivesARestartAfterAFullDiskInterruptedACut() {
    runScenario(
        1,
        LogFullPolicy.OVERFLOW,
        (env, disk, context) -> {
          LoggedVolume volume = LoggedVolume.open(context, false);
          volume.startShippingSession(1, new SessionUuid(1, 1), 0);
          disk.capacity(0);
          assertThatThrownBy(
                  () -> {
                    while (true) volume.takeSnapshot(Optional.empty(), Optional.empty());
                  })
              .isInstanceOf(IOException.class);
          LogSessionStatus before = volume.sessionStatus();
          assertThatThrownBy(volume::stop).isInstanceOf(IOException.class);
          disk.killProcess();
          disk.capacity(Long.MAX_VALUE);

          LoggedVolume restarted =
              LoggedVolume.open(FakeLogContexts.of(disk, env, context.settings()), false);
          assertThat(restarted.sessionStatus().session()).isEqualTo(before.session());
          assertThat(restarted.sessionStatus().cuts()).containsAll(before.cuts());
          restarted.stop();
        });
  }
}
