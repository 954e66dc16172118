package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.Work;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Invariant 3, compared with a model: a volume is written, cut, resized and backed up again. Its
 * diffs arrive late and out of order. Applies, merges and deletions run and are interrupted by
 * crashes. After each step, each listed point has the data that the volume had at that cut (rules
 * X3, X8, X9).
 */
@Timeout(value = 900, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("campaign")
class HistoryModelIT {
  private static final int SEEDS = CaseSampler.isSoak() ? 300 : 12;
  private static final int STEPS = 40;

  @Test
  void everyPointMatchesTheVolumeAfterAnySequenceOfOperations() throws Exception {
    for (long seed = 1; seed <= SEEDS; seed++) new Trial(seed).live();
  }

  private static final class Trial {
    private final long seed;
    private final Random random;
    private final HistoryFixture fixture = new HistoryFixture();
    private final DiffGenerator history;

    /** Diffs that are not at the archive yet. */
    private final List<DiffGenerator.GeneratedDiff> inFlight = new ArrayList<>();

    /** Gids of points that the operations may destroy. All others must be kept. */
    private final TreeSet<Long> destroyable = new TreeSet<>();

    private int sectors = 700;
    private int runs;
    private String step = "start";

    Trial(long seed) throws IOException {
      this.seed = seed;
      this.random = new Random(seed);
      this.history = new DiffGenerator(random, sectors, 1, 0);
      fixture.start();
      fixture.add(1L << 30);
      cut();
      fixture.addImage(history, 0, 1, random);
    }

    void live() throws Exception {
      for (int i = 0; i < STEPS; i++) {
        List<Long> before = fixture.gids();
        destroyable.clear();
        step();
        check(before);
      }
      fixture.stop();
    }

    private void step() throws Exception {
      switch (random.nextInt(12)) {
        case 0, 1, 2 -> cut();
        case 3, 4, 5 -> deliver();
        case 6 -> run(applyWork(anyGid()));
        case 7 -> runMerge();
        case 8 -> run(deleteWork(anyGid()));
        case 9 -> {
          step = "crash";
          if (random.nextBoolean()) fixture.disk.powerLoss(random);
          fixture.reopen();
          fixture.resume();
        }
        case 10 -> image();
        default -> {
          step = "grow";
          sectors += random.nextInt(300);
          history.grow(sectors);
        }
      }
    }

    private void cut() throws IOException {
      step = "cut";
      history.write(random.nextInt(6));
      inFlight.add(history.cut(random.nextInt(6) == 0, Optional.empty()));
    }

    private void deliver() throws IOException {
      step = "deliver";
      Collections.shuffle(inFlight, random);
      int count = random.nextInt(inFlight.size() + 1);
      for (int i = 0; i < count; i++) {
        DiffGenerator.GeneratedDiff generatedDiff = inFlight.removeLast();
        fixture.send(generatedDiff);
        // Sometimes sent twice, as if the proxy did not get the answer.
        if (random.nextInt(4) == 0) inFlight.add(generatedDiff);
      }
    }

    private void image() throws IOException {
      step = "image";
      long end = history.lastCut().gid();
      long begin = Math.max(0, end - random.nextInt(3));
      if (history.imageAt(begin).length == history.imageAt(end).length)
        fixture.addImage(history, begin, end, random);
    }

    private long anyGid() {
      return random.nextLong(history.lastCut().gid() + 1);
    }

    private void runMerge() throws Exception {
      long one = anyGid();
      long other = anyGid();
      if (one != other) run(mergeWork(Math.min(one, other), Math.max(one, other)));
    }

    /** Runs the work. In half of the cases, the process dies and the next one completes it. */
    private void run(Work work) throws Exception {
      step = work.toString();
      String operation = "r%d/work".formatted(runs++);
      for (long gid : fixture.gids()) if (mayDestroy(work, gid)) destroyable.add(gid);
      if (random.nextBoolean()) crash();
      try {
        fixture.run(operation, work);
      } catch (BackstayException | ProcessDiedError | IOException expected) {
        // A refusal, or the intended crash.
      }
      if (!fixture.disarmCrash()) return;
      fixture.reopen();
      check(List.of());
      fixture.resume();
      try {
        fixture.run(operation, work);
      } catch (BackstayException e) {
        // A refusal.
      }
    }

    private static boolean mayDestroy(Work work, long gid) {
      return switch (work) {
        case Work.Apply apply -> gid < apply.gid();
        case Work.Merge merge -> gid > merge.fromGid() && gid < merge.toGid();
        case Work.DeletePoint delete -> gid == delete.gid();
        default -> false;
      };
    }

    private void crash() {
      fixture.crashAt(
          1 + random.nextInt(120), random.nextBoolean() ? Optional.of(random) : Optional.empty());
    }

    private void check(List<Long> before) throws Exception {
      String how = "seed %d, %s".formatted(seed, step);
      List<Long> now = fixture.gids();
      for (long gid : before) if (!destroyable.contains(gid)) assertThat(now).as(how).contains(gid);
      for (long gid : now)
        assertThat(fixture.image(gid)).as("%s, gid %d", how, gid).isEqualTo(history.imageAt(gid));
      assertThat(fixture.histories.diffStore(VOLUME).excludedDiffs()).as(how).isEmpty();
    }
  }
}
