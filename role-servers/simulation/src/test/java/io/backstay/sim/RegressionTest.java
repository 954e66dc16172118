package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.platform.AppendFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/**
 * Regression tests for bugs found by random simulations. Each has its own test, because a seed
 * produces a different sequence whenever the code changes.
 */
class RegressionTest {
  private static void runScenario(long seed, Simulation.WorldScenario worldScenario) {
    Simulation.Result result = Simulation.runScenario(seed, worldScenario);
    assertThat(result.failure())
        .as(() -> "seed %d:%n%s".formatted(seed, String.join("\n", result.lastLines())))
        .isEmpty();
  }

  private interface Condition {
    boolean holds() throws IOException;
  }

  private static void await(Simulation world, Condition condition)
      throws IOException, InterruptedException {
    long until = world.scheduler().nanos() + Duration.ofHours(2).toNanos();
    while (!condition.holds()) {
      if (world.scheduler().nanos() > until) throw new InvariantViolation("9", "waited in vain");
      world.scheduler().sleep(Duration.ofMillis(100).toNanos());
    }
  }

  private static void awaitAllServing(Simulation world) throws IOException, InterruptedException {
    await(world, () -> world.group().servers().stream().allMatch(SimulatedServer::isServing));
  }

  private static VolumeModel addVolume(Simulation world, int ranges)
      throws IOException, InterruptedException {
    RandomGenerator random = world.scheduler().splitRandom();
    SimulatedHost host = world.group().storage().host();
    ModelImage image = ModelImage.random((long) ranges * ModelImage.RANGE_BYTES, random);
    VolumeModel volume = world.replyChecker().add(SourceVolume.create("v0", host, false, image));
    assertThat(world.users().add(volume).outcome())
        .get()
        .isInstanceOf(SimulatedRunOutcome.Done.class);
    return volume;
  }

  /** Invariant 6, rule K3. Past bug: the name of a volume's new directory was never synced. */
  @Test
  void anAddedVolumeSurvivesAPowerLoss() {
    for (long seed = 0; seed < 8; seed++) {
      runScenario(
          seed,
          world -> {
            addVolume(world, 1);
            for (SimulatedHost host : world.group().hosts()) host.losePower(world.group().random());
            for (SimulatedServer server : List.of(world.group().storage(), world.group().archive()))
              assertThat(world.stateChecker().metadata(server, "v0")).isPresent();
          });
    }
  }

  /**
   * Invariant 3, rule X9: a new process reads files that the previous one renamed without a sync.
   * Past bug: it used them although a power loss could still undo the rename.
   */
  @Test
  void stateReadAtStartupIsMadeDurableBeforeItIsReported() {
    for (int sync = 0; sync < 8; sync++) {
      int skipped = sync;
      runScenario(
          sync,
          world -> {
            VolumeModel volume = addVolume(world, 1);
            SimulatedServer archive = world.group().archive();
            world.runBefore("a0", "sync /state/volumes/v0", skipped, archive::kill);
            StoredRun backup = world.users().backUp(volume);
            assertThat(backup.outcome()).get().isInstanceOf(SimulatedRunOutcome.Done.class);
            archive.host().losePower(world.group().random());
            world.stateChecker().checkAllBytes(archive.host());
          });
    }
  }

  /**
   * Invariant 6, rule K6. Past bug: an incomplete temporary file prevented a server from ever
   * starting again.
   */
  @Test
  void aHalfWrittenTargetRecordDoesNotPreventStartup() {
    runScenario(
        1,
        world -> {
          SimulatedServer receiver = world.group().receiver();
          receiver
              .host()
              .inspect(mount -> {
                try (AppendFile torn =
                    mount.directory("/state/targets").openForAppend("0123456789ab.tmp")) {
                  torn.append(ByteBuffer.wrap(new byte[7]));
                  return torn;
                }
              });
          receiver.kill();
          awaitAllServing(world);
          assertThat(receiver.host().list("targets")).isEmpty();
        });
  }

  /**
   * Invariant 9, rule K3. Past bug: an operation never finished because its result could not be
   * written.
   */
  @Test
  void anOperationFinishesEvenIfItsEndCannotBeRecordedImmediately() {
    runScenario(
        1,
        world -> {
          VolumeModel volume = addVolume(world, 4);
          SimulatedHost host = world.group().storage().host();
          StoredRun backup = world.users().beginBackup(volume, 100_000);
          world.scheduler().sleep(Duration.ofSeconds(3).toNanos());
          host.disk().failWrites("/state/volumes/v0/metadata.tmp", 0, 1 << 20);
          world.engine().cancel(backup);
          world.scheduler().sleep(Duration.ofMinutes(1).toNanos());
          assertThat(backup.isOpen()).isTrue();
          host.disk().clearFaults();
          await(world, () -> !backup.isOpen());
          assertThat(backup.outcome()).get().isInstanceOf(SimulatedRunOutcome.Cancelled.class);
          world.stateChecker().checkSteadyState();
        });
  }

  /** Rule L10. Past bug: two clones of a source without evidence were combined as one moment. */
  @Test
  void anInterruptedBackupDoesNotResumeFromADifferentFrozenMoment() {
    runScenario(
        3,
        world -> {
          SimulatedHost host = world.group().storage().host();
          host.disk().setFreezeSupported(true);
          host.disk().setStampsSupported(false);
          VolumeModel volume = addVolume(world, 8);
          StoredRun backup = world.users().beginBackup(volume, 1 << 20);
          world.scheduler().sleep(Duration.ofSeconds(3).toNanos());
          for (int i = 0; i < 20; i++)
            volume.source().change(world.group().random(), world.scheduler().nanos());
          world.group().wire().cut("s0", "a0", world.group().random());
          assertThat(backup.await()).isInstanceOf(SimulatedRunOutcome.Done.class);
          world.stateChecker().checkArchive();
        });
  }

  /**
   * Invariant 9. Past bug: the verification of an image never finished because the header of its
   * checksums was damaged.
   */
  @Test
  void aCorruptMapHeaderIsDamageAndIsNotRetried() {
    runScenario(
        3,
        world -> {
          VolumeModel volume = addVolume(world, 2);
          world.users().backUp(volume);
          world.stateChecker().checkArchive();
          String map = volume.points().get(0L).imagePath("v0") + "/map-0";
          for (String file : List.of(map, map + "-copy"))
            world.group().archive().host().disk().flipBit(file, 9, 1);
          volume.recordCorruption(0, 0, true);
          StoredRun verify = world.users().beginVerify(volume, 0);
          await(world, () -> !verify.isOpen());
          assertThat(verify.outcome()).get().isInstanceOf(SimulatedRunOutcome.Refused.class);
        });
  }

  /**
   * Invariant 5, rule K3. Past bug: the start request of a cancelled run arrived late and was
   * executed.
   */
  @Test
  void aStartThatArrivesAfterItsCancellationDoesNothing() {
    runScenario(
        3,
        world -> {
          VolumeModel volume = addVolume(world, 2);
          world.users().backUp(volume);
          world.runBefore(
              "w1", "send Request s0", 0, () -> world.engine().pauseWorker(Duration.ofMinutes(2)));
          StoredRun backup = world.users().beginBackup(volume, 1 << 20);
          world.scheduler().sleep(Duration.ofSeconds(1).toNanos());
          world.engine().cancel(backup);
          assertThat(backup.await()).isInstanceOf(SimulatedRunOutcome.Cancelled.class);
          world.scheduler().sleep(Duration.ofMinutes(10).toNanos());
          world.stateChecker().checkArchive();
          assertThat(volume.points()).hasSize(1);
        });
  }

  /**
   * Invariant 1, rule L3. Past bug: a successful flush hid the data loss from the failed flush
   * before it.
   */
  @Test
  void aFailedFlushIsNeverFollowedByASuccessfulOne() {
    for (int seed = 0; seed < 20; seed++) {
      runScenario(
          seed,
          world -> {
            VolumeModel volume = addVolume(world, 8);
            SimulatedHost host = world.group().archive().host();
            String image = "/state/volumes/v0/image-000000/000000";
            AtomicBoolean failed = new AtomicBoolean();
            world.runBefore(
                "a0",
                "flush " + image,
                0,
                () -> {
                  host.disk().failNextFlush(image);
                  failed.set(true);
                });
            StoredRun backup = world.users().beginBackup(volume, 1 << 20);
            await(world, failed::get);
            world.scheduler().sleep(world.group().random().nextLong(1_000_000_000L) + 1);
            host.losePower(world.group().random());
            world.stateChecker().checkAllBytes(host);
            assertThat(backup.await()).isInstanceOf(SimulatedRunOutcome.Done.class);
          });
    }
  }
}
