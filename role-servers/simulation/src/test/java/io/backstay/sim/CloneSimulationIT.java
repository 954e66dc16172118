package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.images.ImageFixture;
import io.backstay.fake.CaseSampler;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Rules Z3, Z5 and Z7: backups, sharing, applies, resizes, exports, deletions and undeletes of
 * clones race, while the archive loses power before random changes to its disks.
 */
@Tag("campaign")
class CloneSimulationIT {
  private static final int VOLUMES = 4;
  private static final int ROUNDS = 2;
  private static final int ACTIONS_PER_ROUND = 5;
  private static final int POWER_LOSSES_PER_ROUND = 15;

  private final Map<String, Integer> counts = new TreeMap<>();

  @Test
  void clonesInADirectoryKeepEveryPointAndLeakNoSpace() {
    simulate(CaseSampler.ofSeeds(1, 4, 1000));
    assertThat(counts).containsKey("power losses in the compactor");
  }

  @Test
  void clonesOnAPoolThatLosesDisksKeepEveryPointAndLeakNoSpace() {
    simulate(CaseSampler.ofSeeds(SimulatedPool.FIRST_SEED, 1, 200));
    assertThat(counts).containsKey("losses of disks");
  }

  /** Rule Z10: clones hard-link one encrypted file, so it must decrypt under each of its names. */
  @Test
  void encryptedClonesKeepEveryPointAndLeakNoSpace() {
    long first = SimulatedGroup.FIRST_ENCRYPTED_SEED;
    simulate(
        LongStream.concat(
            CaseSampler.ofSeeds(first, 2, 200),
            CaseSampler.ofSeeds(first + SimulatedPool.FIRST_SEED, 1, 50)));
  }

  private void simulate(LongStream seeds) {
    seeds.forEach(seed -> CloneWorld.run(seed, 1, this::simulate));
    System.out.println(counts);
    assertThat(counts).containsKey("power losses");
    assertThat(counts.get("shared sections")).isPositive();
  }

  private void simulate(CloneWorld world) throws Exception {
    Map<Integer, CloneVolume> volumes = new TreeMap<>();

    for (int round = 0; round < ROUNDS; round++) {
      injectFaults(world);
      List<Thread> users = new ArrayList<>();
      for (int slot : IntStream.range(0, VOLUMES).toArray()) {
        String name = "v%d-%d".formatted(slot, round);
        users.add(
            world.fork(() -> {
              if (!volumes.containsKey(slot))
                volumes.put(
                    slot,
                    new CloneVolume(world, name, 512 * world.random.nextInt(400, 1100), List.of()));
              for (int i = 0; i < ACTIONS_PER_ROUND; i++) act(world, volumes.get(slot));
            }));
      }
      for (Thread user : users) user.join();
      world.awaitIdle();
      counts.merge("shared sections", world.checkSharing(), Integer::sum);
      loseDisks(world);
      for (CloneVolume volume : volumes.values()) volume.checkPoints();
      assertThat(world.listVolumes()).flatMap(Reply.VolumeInfo::problems).isEmpty();

      // This volume is purged during the next round.
      volumes.remove(world.random.nextInt(VOLUMES)).delete();
      if (round == ROUNDS - 1) for (CloneVolume volume : volumes.values()) volume.delete();
      world.skipUndeletePeriod();
    }

    injectFaults(world);
    world.await("the purge", () -> hasOnlyMetadata(world.archiveHost));
    world.awaitIdle();
    Optional<SimulatedPool> pool = world.archiveHost.pool();
    if (pool.isPresent()) assertThat(pool.get().shardBytes()).as("bytes in shards").isZero();
  }

  private static void act(CloneWorld world, CloneVolume volume) throws Exception {
    RandomGenerator random = world.random;
    world.sleep(Duration.ofMillis(random.nextLong(20_000)));
    int length = 512 * random.nextInt(1, random.nextInt(8) == 0 ? 400 : 16);
    volume.write(
        512 * random.nextInt((volume.dataBytes() - length) / 512 + 1),
        random.nextInt(3) == 0 ? new byte[length] : ImageFixture.text(length, random.nextLong()));

    switch (random.nextInt(7)) {
      case 0 -> volume.fullBackup();
      case 1 -> {
        volume.toggleSharing();
        world.sleep(Duration.ofMillis(random.nextLong(20_000)));
        if (!volume.allowsSharing() && random.nextInt(4) > 0) volume.toggleSharing();
      }
      case 2 -> {
        volume.grow(512 * random.nextInt(1, 90));
        volume.hashBackup();
      }
      case 3 -> {
        volume.delete();
        world.sleep(Duration.ofMillis(random.nextLong(15_000)));
        volume.undelete();
      }
      case 4 -> volume.checkPointDuring(volume.points.firstKey(), volume::hashBackup);
      default -> {
        volume.hashBackup();
        long gid = List.copyOf(volume.points.keySet()).get(random.nextInt(1, volume.points.size()));
        volume.checkPointDuring(volume.points.lastKey(), () -> volume.apply(gid));
      }
    }
  }

  /** The disks are also slow, so that the compactor overlaps with the other work. */
  private void injectFaults(CloneWorld world) {
    AtomicInteger left = new AtomicInteger(POWER_LOSSES_PER_ROUND);
    int changesPerLoss = world.archiveHost.pool().isPresent() ? 2500 : 500;
    world.beforeChange =
        () -> {
          boolean isCompactor = Thread.currentThread().getName().contains("compact images");
          if (world.random.nextInt(4) == 0)
            world.sleep(Duration.ofMillis(world.random.nextLong(isCompactor ? 1000 : 100)));
          if (world.random.nextInt(isCompactor ? 50 : changesPerLoss) > 0
              || left.getAndDecrement() <= 0) return;
          counts.merge("power losses", 1, Integer::sum);
          if (isCompactor) counts.merge("power losses in the compactor", 1, Integer::sum);
          world.archiveHost.losePower(world.random);
          if (world.random.nextInt(4) == 0) loseDisks(world);
        };
  }

  private void loseDisks(CloneWorld world) {
    int lost = world.archiveHost.pool().map(SimulatedPool::loseDisks).orElse(0);
    if (lost > 0) counts.merge("losses of disks", 1, Integer::sum);
    if (lost > 1) counts.merge("losses of two disks", 1, Integer::sum);
  }

  /** A deleted volume's name keeps its metadata, which fences old runs. */
  private static boolean hasOnlyMetadata(SimulatedHost host) throws IOException {
    for (String volume : host.list("volumes"))
      if (!host.list("volumes", volume).stream().allMatch(name -> name.startsWith("metadata")))
        return false;
    return true;
  }
}
