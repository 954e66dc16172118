package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.VOLUME;
import static io.backstay.archive.points.HistoryFixture.applyWork;
import static io.backstay.archive.points.HistoryFixture.mergeWork;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.archive.diffs.DiffStore;
import io.backstay.chain.BundleName;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Work;
import io.backstay.pool.Pool;
import io.backstay.pool.TestPool;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Invariant 3, rules Q14 and Q15: like {@link HistoryCrashIT}, but on a pool of 4+2 disks, of which
 * two are missing after the crash, and one sometimes before it. A pool loses unflushed writes even
 * if only the process dies. The disks work in parallel, so a run cannot be repeated exactly.
 */
@Timeout(value = 3600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("campaign")
class PooledHistoryCrashIT {
  private static final int SECTORS = 2100;
  private static final long NEVER = Long.MAX_VALUE;
  private static final Predicate<String> CHANGE =
      Pattern.compile("^(write|zero|append|create|extend|flush|sync|rename|delete)").asPredicate();

  /** How many of the changes to the disks are tried, evenly spread. */
  private static final int CRASHES = CaseSampler.isSoak() ? 100 : 6;

  /** More than the changes that the apply makes. Their number varies a little from run to run. */
  private static final int APPLY_CHANGES_MAX = 1200;

  @Test
  void anApplyThatLosesPowerBeforeAnyOfItsChangesKeepsEveryPointWithoutTwoDisks() throws Exception {
    List<Long> all = LongStream.rangeClosed(1, APPLY_CHANGES_MAX).boxed().toList();
    try (TestPool pool = TestPool.create("4+2", 6)) {
      new Trial(pool, Optional.of(applyWork(5)), true, NEVER)
          .losePowerBefore(CaseSampler.of(all, 20));
    }
  }

  @Test
  void anApplyThatCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(applyWork(5)), List.of(5L, 6L, 7L), CRASHES);
  }

  @Test
  void anApplyThatEnlargesTheImageAndCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(applyWork(6)), List.of(6L, 7L), CRASHES);
  }

  @Test
  void aMergeThatCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(mergeWork(3, 7)), List.of(2L, 3L, 7L), CRASHES);
  }

  @Test
  void acknowledgedDiffsSurviveACrashAndTheLossOfTwoDisks() throws Exception {
    crashThroughout(Optional.empty(), List.of(2L, 3L, 4L, 5L, 6L, 7L), CRASHES);
  }

  private static void crashThroughout(Optional<Work> work, List<Long> left, int crashes)
      throws Exception {
    long changes = live(work, left, false, NEVER);
    long step = Math.max(1, changes / crashes);
    for (long at = 1; at <= changes; at += step) {
      live(work, left, true, at);
      live(work, left, false, at + step / 2);
    }
  }

  private static long live(Optional<Work> work, List<Long> left, boolean power, long crashAt)
      throws Exception {
    try (TestPool pool = TestPool.create("4+2", 6)) {
      return new Trial(pool, work, power, crashAt).live(left);
    }
  }

  /**
   * One archive with a dirty image |0,2| and diffs up to gid 7. The volume grows after gid 5. Three
   * diffs are bundled.
   */
  private static final class Trial {
    private final HistoryFixture fixture = new HistoryFixture();
    private final List<DiffGenerator.GeneratedDiff> unsent = new ArrayList<>();
    private final DiffGenerator history = new DiffGenerator(new Random(1), SECTORS, 1, 0);
    private final TestPool pool;
    private final Optional<Work> work;
    private final boolean power;
    private final long crashAt;
    private final Random random;
    private String how;

    /**
     * @param work empty to crash while the diffs arrive
     */
    Trial(TestPool pool, Optional<Work> work, boolean power, long crashAt) throws IOException {
      this.pool = pool;
      this.work = work;
      this.power = power;
      this.crashAt = crashAt;
      this.random = new Random(crashAt);
      this.how = "%s before change %d".formatted(power ? "power loss" : "process crash", crashAt);
      for (int i = 0; i < 7; i++) {
        if (i == 5) history.grow(2 * SECTORS - 3);
        history.write(4);
        unsent.add(history.cut());
      }
      fixture.poolRoot = Optional.of(pool.root);
      fixture.start();
      fixture.add(2L * SECTORS * 512);
      fixture.addImage(history, 0, 2, new Random(1));
      sendUntil(work.isPresent() ? 0 : 5);
      if (work.isPresent())
        assertThat(fixture.store.ensureVolumeDirectory(VOLUME).child(DiffStore.DIRECTORY).list())
            .anyMatch(name -> name.endsWith(BundleName.SUFFIX));
    }

    /** Returns the number of changes to the disks before the crash. */
    long live(List<Long> left) throws Exception {
      List<String> paths = new ArrayList<>(pool.definition.paths());
      Collections.shuffle(paths, random);
      List<MemoryDisk> disks = paths.stream().map(pool.mounts::disk).toList();
      if (crashAt != NEVER && random.nextBoolean()) pool.mounts.unplug(paths.getFirst());
      long changes = workAndCrash();
      if (power) disks.getFirst().powerLoss(random);
      paths.subList(0, 2).forEach(pool.mounts::unplug);
      openAgain();
      long acknowledged = 7L - unsent.size();
      assertEveryPointIsRight();
      assertThat(fixture.gids())
          .as(how)
          .containsAll(left.stream().filter(gid -> gid <= acknowledged).toList());

      for (int i = 0; i < 2; i++) pool.mounts.mount(paths.get(i), disks.get(i));
      pool.awaitHealthy();
      fixture.resume();
      finish();
      Pool.ScrubStepResult scrubbed = pool.scrub();
      assertThat(scrubbed.repairedUnits() + scrubbed.lostStripes()).as(how).isZero();

      // The disks that have returned must now stand in for two others.
      losePower();
      paths.subList(2, 4).forEach(pool.mounts::unplug);
      openAgain();
      assertThat(fixture.gids()).as(how).isEqualTo(left);
      assertEveryPointIsRight();
      assertThat(fixture.histories.diffStore(VOLUME).excludedDiffs()).as(how).isEmpty();
      fixture.stop();
      return changes;
    }

    /** What is left of the archive's own disk, and of four of its pool's. */
    private record SurvivingDisks(long change, MemoryDisk own, Map<String, MemoryDisk> disks) {}

    /**
     * Does the work only once, and checks copies of the disks from before each of these changes.
     */
    void losePowerBefore(List<Long> chosen) throws Exception {
      AtomicLong changes = new AtomicLong();
      Deque<SurvivingDisks> all = new ConcurrentLinkedDeque<>();
      Consumer<String> hook =
          operation -> {
            synchronized (this) {
              if (CHANGE.test(operation) && chosen.contains(changes.incrementAndGet()))
                all.add(remains(changes.get()));
            }
          };
      pool.mounts.beforeEachOperation((path, operation) -> hook.accept(operation));
      fixture.disk.beforeEachOperation(hook);
      finish();
      fixture.stop();
      pool.close();
      assertThat(changes.get()).isLessThan(APPLY_CHANGES_MAX);
      while (!all.isEmpty()) check(all.remove());
    }

    private SurvivingDisks remains(long change) {
      List<String> paths = new ArrayList<>(pool.definition.paths());
      Collections.shuffle(paths, random);
      Map<String, MemoryDisk> disks = new TreeMap<>();
      for (String path : paths.subList(0, 4))
        disks.put(path, pool.mounts.disk(path).copyAfterPowerLoss(random));
      return new SurvivingDisks(change, fixture.disk.copyAfterPowerLoss(random), disks);
    }

    private void check(SurvivingDisks survivingDisks) throws Exception {
      how =
          "power loss before change %d, with %s"
              .formatted(survivingDisks.change(), survivingDisks.disks().keySet());
      try (TestPool next = pool.openOnCopies(survivingDisks.disks())) {
        fixture.disk = survivingDisks.own();
        fixture.poolRoot = Optional.of(next.root);
        fixture.open();
        assertThat(fixture.gids()).as(how).contains(5L, 6L, 7L);
        assertEveryPointIsRight();
        fixture.stop();
      }
    }

    private long workAndCrash() throws Exception {
      AtomicLong changes = new AtomicLong();
      Consumer<String> hook =
          operation -> {
            if (CHANGE.test(operation)) changes.incrementAndGet();
            if (changes.get() < crashAt) return;
            fixture.onCrash();
            throw new ProcessDiedError(how);
          };
      pool.mounts.beforeEachOperation((path, operation) -> hook.accept(operation));
      fixture.disk.beforeEachOperation(hook);
      try {
        if (work.isPresent()) fixture.run("r1/work", work.get());
        else sendUntil(0);
      } catch (ProcessDiedError | IOException e) {
        if (changes.get() < crashAt) throw e;
      }
      if (power) losePower();
      else pool.kill();
      pool.mounts.beforeEachOperation((path, operation) -> {});
      return changes.get();
    }

    private void losePower() {
      pool.losePower(random);
      fixture.disk.powerLoss(random);
    }

    private void openAgain() throws IOException {
      fixture.poolRoot = Optional.of(pool.open().root);
      fixture.reopen();
    }

    private void sendUntil(int remaining) throws IOException {
      for (; unsent.size() > remaining; unsent.removeFirst()) fixture.send(unsent.getFirst());
      fixture.histories.diffStore(VOLUME).bundleNext(3);
    }

    private void finish() throws Exception {
      sendUntil(0);
      if (work.isPresent())
        assertThat(fixture.run("r1/work", work.get()).state()).as(how).isEqualTo(State.DONE);
    }

    private void assertEveryPointIsRight() throws Exception {
      for (long gid : fixture.gids())
        assertThat(fixture.image(gid)).as("%s, gid %d", how, gid).isEqualTo(history.imageAt(gid));
    }
  }
}
