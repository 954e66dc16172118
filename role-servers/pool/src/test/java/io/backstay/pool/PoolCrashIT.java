package io.backstay.pool;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.ErasureScheme;
import io.backstay.platform.BlockDevice;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Rules Q14 and Q15. The power fails at a random disk operation, also during recovery and repair,
 * and disks go and return, also while the power is off. No flushed byte may change.
 */
class PoolCrashIT {
  private static final int BLOCK_BYTES = 4096;
  private static final int BLOCKS = 700;
  private static final int LIVES = 8;
  private static final List<String> LINK_OWNERS = List.of("a", "b");
  private static final List<String> SCHEMES = List.of("4+2", "4+2", "2+1", "3+2", "8+3", "1+0");

  static LongStream seeds() {
    return CaseSampler.ofSeeds(1, 3, 3000);
  }

  /** What each block of the image, and a small file, may contain after a crash. */
  private final List<Set<Long>> possible = new ArrayList<>();

  private final long[] latest = new long[BLOCKS];
  private final Set<Long> possibleNote = new HashSet<>();

  /** The paths of the links to notes that must survive a crash. */
  private final Set<String> durableLinks = new HashSet<>();

  private long stamps;

  @ParameterizedTest
  @MethodSource("seeds")
  void powerFailuresAndLostDisksChangeNothingThatWasFlushed(long seed) throws Exception {
    Random random = new Random(seed);
    ErasureScheme scheme = ErasureScheme.parse(SCHEMES.get((int) (seed % SCHEMES.size())));
    try (TestPool pool = TestPool.create(scheme.toString(), scheme.shardCount())) {
      pool.root.createDevice("image", (long) BLOCKS * BLOCK_BYTES).close();
      publishNote(pool.root);
      for (int block = 0; block < BLOCKS; block++) possible.add(new HashSet<>(Set.of(0L)));
      for (int life = 0; life < LIVES; life++) {
        List<String> paths = new ArrayList<>(pool.definition.paths());
        Collections.shuffle(paths, random);
        List<String> victims = paths.subList(0, random.nextInt(scheme.parity() + 1));
        Map<String, MemoryDisk> unreachable = new ConcurrentHashMap<>();
        workUntilThePowerFails(pool, random, victims, unreachable);
        unreachable.values().forEach(disk -> disk.powerLoss(random));
        for (String path : victims) unreachable.computeIfAbsent(path, pool.mounts::unplug);
        if (random.nextBoolean()) crashWithin(pool, random, 150 * scheme.shardCount(), pool::start);

        pool.open();
        verify(pool.root, "seed %d, life %d, without %s".formatted(seed, life, victims));
        unreachable.forEach(pool.mounts::mount);
        if (random.nextBoolean()) {
          crashWithin(pool, random, 300, () -> {});
          pool.open();
        }
        pool.awaitHealthy();
        Pool.ScrubStepResult scrubbed = pool.scrub();
        assertThat(scrubbed.repairedUnits() + scrubbed.lostStripes()).as("seed %d", seed).isZero();
      }
      verify(pool.root, "seed %d at the end".formatted(seed));
    }
  }

  private interface Work {
    void run() throws IOException;
  }

  /**
   * Cuts the power at one of the next operations. The pool's own probes make sure that it comes.
   */
  private void crashWithin(TestPool pool, Random random, int operations, Work work)
      throws Exception {
    crashWithin(pool, random, operations, left -> {}, work);
  }

  private void crashWithin(
      TestPool pool, Random random, int operations, IntConsumer meanwhile, Work work)
      throws Exception {
    AtomicInteger left = new AtomicInteger(1 + random.nextInt(operations));
    CountDownLatch failed = new CountDownLatch(1);
    pool.mounts.beforeEachOperation((path, operation) -> {
      int now = left.decrementAndGet();
      meanwhile.accept(now);
      if (now > 0) return;
      failed.countDown();
      throw new ProcessDiedError("the power has failed");
    });
    try {
      work.run();
    } catch (ProcessDiedError expected) {
      // The power has failed.
    }
    assertThat(failed.await(5, TimeUnit.MINUTES)).as("the power has failed").isTrue();
    pool.losePower(random);
    pool.mounts.beforeEachOperation((path, operation) -> {});
  }

  private void workUntilThePowerFails(
      TestPool pool, Random random, List<String> victims, Map<String, MemoryDisk> unreachable)
      throws Exception {
    int operations = 1500 * pool.definition.scheme().shardCount();
    Map<Integer, String> unplugs = new HashMap<>();
    for (String path : victims) unplugs.put(1 + random.nextInt(operations), path);
    crashWithin(
        pool,
        random,
        operations,
        left -> {
          if (unplugs.containsKey(left))
            unreachable.computeIfAbsent(unplugs.get(left), pool.mounts::unplug);
        },
        () -> {
          BlockDevice image = pool.root.openDevice("image");
          while (true) step(pool.root, image, random);
        });
  }

  private void step(Directory root, BlockDevice image, Random random) throws IOException {
    // The writes advance through the image, so that new stripes and overwrites are mixed.
    int from = random.nextInt((int) Math.min(BLOCKS, 40 + 10 * stamps));
    int count = 1 + random.nextInt(Math.min(BLOCKS - from, random.nextBoolean() ? 4 : 150));
    switch (random.nextInt(10)) {
      case 0, 1 -> {
        image.flush();
        for (int block = 0; block < BLOCKS; block++)
          possible.get(block).retainAll(Set.of(latest[block]));
      }
      case 2 -> {
        for (int i = 0; i < 3; i++) changeLinks(root, random);
        publishNote(root);
      }
      case 3 -> {
        expect(from, count, 0);
        image.zero((long) from * BLOCK_BYTES, (long) count * BLOCK_BYTES);
      }
      case 4 -> {
        ByteBuffer blocks = ByteBuffer.allocate(count * BLOCK_BYTES);
        image.read((long) from * BLOCK_BYTES, blocks);
        for (int i = 0; i < count; i++) assertThat(stampOf(blocks, i)).isEqualTo(latest[from + i]);
      }
      default -> {
        expect(from, count, ++stamps);
        image.write((long) from * BLOCK_BYTES, filled(count * BLOCK_BYTES, stamps));
      }
    }
  }

  /**
   * Rule Z3. Links the current note into a directory, under its stamp, or deletes the directory.
   */
  private void changeLinks(Directory root, Random random) throws IOException {
    String owner = LINK_OWNERS.get(random.nextInt(LINK_OWNERS.size()));
    if (random.nextInt(4) == 0) {
      durableLinks.removeIf(path -> path.startsWith(owner + "/"));
      root.delete(owner);
      return;
    }
    Directory directory = root.child(owner);
    String name = possibleNote.iterator().next().toString();
    if (!directory.exists(name)) directory.link(name, root, "note");
    if (random.nextBoolean()) return;
    root.sync();
    directory.sync();
    durableLinks.add(owner + "/" + name);
  }

  private void verifyLinks(Directory root, long noteStamp, String when) throws IOException {
    Map<Long, Integer> names = new HashMap<>(Map.of(noteStamp, 1));
    Map<Long, Integer> counts = new HashMap<>(Map.of(noteStamp, root.linkCount("note")));
    Set<String> missing = new HashSet<>(durableLinks);
    for (String owner : LINK_OWNERS) {
      Directory directory = root.child(owner);
      for (String name : directory.list()) {
        long stamp = Long.parseLong(name);
        assertThat(stampOf(ByteBuffer.wrap(directory.read(name)), 0)).as(when).isEqualTo(stamp);
        names.merge(stamp, 1, Integer::sum);
        counts.put(stamp, directory.linkCount(name));
        missing.remove(owner + "/" + name);
      }
    }
    assertThat(missing).as(when).isEmpty();
    assertThat(counts).as(when).isEqualTo(names);
  }

  private void expect(int from, int count, long stamp) {
    Arrays.fill(latest, from, from + count, stamp);
    possible.subList(from, from + count).forEach(stamps -> stamps.add(stamp));
  }

  /** The note is sometimes a small file, and sometimes a striped one. */
  private void publishNote(Directory root) throws IOException {
    long stamp = ++stamps;
    possibleNote.add(stamp);
    root.writeAtomically(
        "note", filled(stamp % 2 == 0 ? BLOCK_BYTES : 25 * BLOCK_BYTES, stamp).array());
    possibleNote.retainAll(Set.of(stamp));
  }

  private static ByteBuffer filled(int bytes, long stamp) {
    ByteBuffer buffer = ByteBuffer.allocate(bytes);
    while (buffer.hasRemaining()) buffer.putLong(stamp * 0x9e3779b97f4a7c15L).putLong(stamp);
    return buffer.flip();
  }

  private static long stampOf(ByteBuffer blocks, int block) {
    long stamp = blocks.getLong(block * BLOCK_BYTES + Long.BYTES);
    return blocks.slice(block * BLOCK_BYTES, BLOCK_BYTES).equals(filled(BLOCK_BYTES, stamp))
        ? stamp
        : -1;
  }

  /** What a recovery has shown once must not change again. */
  private void verify(Directory root, String when) throws IOException {
    ByteBuffer image = ByteBuffer.wrap(root.read("image"));
    for (int block = 0; block < BLOCKS; block++) {
      latest[block] = stampOf(image, block);
      assertThat(latest[block]).as("%s, block %d", when, block).isIn(possible.get(block));
      possible.get(block).retainAll(Set.of(latest[block]));
    }
    ByteBuffer note = ByteBuffer.wrap(root.read("note"));
    long stamp = stampOf(note, note.limit() / BLOCK_BYTES - 1);
    assertThat(stamp).as(when).isIn(possibleNote);
    verifyLinks(root, stamp, when);
    possibleNote.retainAll(Set.of(stamp));
  }
}
