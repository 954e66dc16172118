package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryGround.VOLUME;
import static io.backstay.archive.points.HistoryGround.apply;
import static io.backstay.archive.points.HistoryGround.merge;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.WrittenHistory;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Work;
import io.backstay.pool.Pool;
import io.backstay.pool.TestPool;
import io.backstay.twin.MemoryDisk;
import io.backstay.twin.ProcessDiedError;
import io.backstay.twin.Sample;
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
  private static final int CRASHES = Sample.isSoak() ? 100 : 6;

  /** More than the changes that the apply makes. Their number varies a little from run to run. */
  private static final int APPLY_CHANGES_MAX = 1200;

  @Test
  void anApplyThatLosesPowerBeforeAnyOfItsChangesKeepsEveryPointWithoutTwoDisks() throws Exception {
    List<Long> all = LongStream.rangeClosed(1, APPLY_CHANGES_MAX).boxed().toList();
    try (TestPool pool = TestPool.opened("4+2", 6)) {
      new Life(pool, Optional.of(apply(5)), true, NEVER).losePowerBefore(Sample.of(all, 20));
    }
  }

  @Test
  void anApplyThatCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(apply(5)), List.of(5L, 6L, 7L), CRASHES);
  }

  @Test
  void anApplyThatEnlargesTheImageAndCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(apply(6)), List.of(6L, 7L), CRASHES);
  }

  @Test
  void aMergeThatCrashesKeepsEveryPointWithoutTwoDisks() throws Exception {
    crashThroughout(Optional.of(merge(3, 7)), List.of(2L, 3L, 7L), CRASHES);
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
    try (TestPool pool = TestPool.opened("4+2", 6)) {
      return new Life(pool, work, power, crashAt).live(left);
    }
  }

  /** One archive with a dirty image |0,2| and diffs up to gid 7. The volume grows after gid 5. */
  private static final class Life {
    private final HistoryGround ground = new HistoryGround();
    private final List<WrittenHistory.Sent> unsent = new ArrayList<>();
    private final WrittenHistory history = new WrittenHistory(new Random(1), SECTORS, 1, 0);
    private final TestPool pool;
    private final Optional<Work> work;
    private final boolean power;
    private final long crashAt;
    private final Random random;
    private String how;

    /**
     * @param work empty to crash while the diffs arrive
     */
    Life(TestPool pool, Optional<Work> work, boolean power, long crashAt) throws IOException {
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
      ground.poolRoot = Optional.of(pool.root);
      ground.start();
      ground.add(2L * SECTORS * 512);
      ground.takeImage(history, 0, 2, new Random(1));
      sendUntil(work.isPresent() ? 0 : 5);
    }

    /** Returns the number of changes to the disks before the crash. */
    long live(List<Long> left) throws Exception {
      List<String> paths = new ArrayList<>(pool.settings.paths());
      Collections.shuffle(paths, random);
      List<MemoryDisk> disks = paths.stream().map(pool.mounts::disk).toList();
      if (crashAt != NEVER && random.nextBoolean()) pool.mounts.unplug(paths.getFirst());
      long changes = workAndCrash();
      if (power) disks.getFirst().powerLoss(random);
      paths.subList(0, 2).forEach(pool.mounts::unplug);
      openAgain();
      long acknowledged = 7L - unsent.size();
      assertEveryPointIsRight();
      assertThat(ground.gids())
          .as(how)
          .containsAll(left.stream().filter(gid -> gid <= acknowledged).toList());

      for (int i = 0; i < 2; i++) pool.mounts.mount(paths.get(i), disks.get(i));
      pool.awaitHealthy();
      ground.resume();
      finish();
      Pool.ScrubStepResult scrubbed = pool.scrub();
      assertThat(scrubbed.repairedUnits() + scrubbed.lostStripes()).as(how).isZero();

      // The disks that have returned must now stand in for two others.
      losePower();
      paths.subList(2, 4).forEach(pool.mounts::unplug);
      openAgain();
      assertThat(ground.gids()).as(how).isEqualTo(left);
      assertEveryPointIsRight();
      assertThat(ground.histories.diffStore(VOLUME).excludedDiffs()).as(how).isEmpty();
      ground.stop();
      return changes;
    }

    /** What is left of the archive's own disk, and of four of its pool's. */
    private record Remains(long change, MemoryDisk own, Map<String, MemoryDisk> disks) {}

    /**
     * Does the work only once, and checks copies of the disks from before each of these changes.
     */
    void losePowerBefore(List<Long> chosen) throws Exception {
      AtomicLong changes = new AtomicLong();
      Deque<Remains> all = new ConcurrentLinkedDeque<>();
      Consumer<String> hook =
          operation -> {
            synchronized (this) {
              if (CHANGE.test(operation) && chosen.contains(changes.incrementAndGet()))
                all.add(remains(changes.get()));
            }
          };
      pool.mounts.beforeEachOperation((path, operation) -> hook.accept(operation));
      ground.disk.beforeEachOperation(hook);
      finish();
      ground.stop();
      pool.close();
      assertThat(changes.get()).isLessThan(APPLY_CHANGES_MAX);
      while (!all.isEmpty()) check(all.remove());
    }

    private Remains remains(long change) {
      List<String> paths = new ArrayList<>(pool.settings.paths());
      Collections.shuffle(paths, random);
      Map<String, MemoryDisk> disks = new TreeMap<>();
      for (String path : paths.subList(0, 4))
        disks.put(path, pool.mounts.disk(path).copyAfterPowerLoss(random));
      return new Remains(change, ground.disk.copyAfterPowerLoss(random), disks);
    }

    private void check(Remains remains) throws Exception {
      how =
          "power loss before change %d, with %s"
              .formatted(remains.change(), remains.disks().keySet());
      try (TestPool next = pool.openedOn(remains.disks())) {
        ground.disk = remains.own();
        ground.poolRoot = Optional.of(next.root);
        ground.open();
        assertThat(ground.gids()).as(how).contains(5L, 6L, 7L);
        assertEveryPointIsRight();
        ground.stop();
      }
    }

    private long workAndCrash() throws Exception {
      AtomicLong changes = new AtomicLong();
      Consumer<String> hook =
          operation -> {
            if (CHANGE.test(operation)) changes.incrementAndGet();
            if (changes.get() < crashAt) return;
            ground.died();
            throw new ProcessDiedError(how);
          };
      pool.mounts.beforeEachOperation((path, operation) -> hook.accept(operation));
      ground.disk.beforeEachOperation(hook);
      try {
        if (work.isPresent()) ground.run("r1/work", work.get());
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
      ground.disk.powerLoss(random);
    }

    private void openAgain() throws IOException {
      ground.poolRoot = Optional.of(pool.open().root);
      ground.openAgain();
    }

    private void sendUntil(int remaining) throws IOException {
      for (; unsent.size() > remaining; unsent.removeFirst()) ground.send(unsent.getFirst());
    }

    private void finish() throws Exception {
      sendUntil(0);
      if (work.isPresent())
        assertThat(ground.run("r1/work", work.get()).state()).as(how).isEqualTo(State.DONE);
    }

    private void assertEveryPointIsRight() throws Exception {
      for (long gid : ground.gids())
        assertThat(ground.image(gid)).as("%s, gid %d", how, gid).isEqualTo(history.at(gid));
    }
  }
}
