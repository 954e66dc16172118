package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.fake.CaseSampler;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Work;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Invariant 3, rule X9: if the process dies or the host loses power before any disk operation of an
 * apply or a merge, all listed points still have the data of their moment.
 */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("campaign")
class HistoryCrashIT {
  private static final boolean LONG = CaseSampler.isSoak();
  private static final int SECTORS = 2100;

  /** Unless the long tests are enabled, only some of the operations are tried. */
  private static final int STEP = LONG ? 1 : 17;

  @Test
  void anApplyThatCrashesAtAnyStepIsFinishedByTheNextProcess() throws Exception {
    dieEverywhere(applyWork(5), List.of(5L, 6L, 7L), false);
  }

  @Test
  void anApplyThatEnlargesTheImageAndCrashesAtAnyStepIsFinishedByTheNextProcess() throws Exception {
    dieEverywhere(applyWork(6), List.of(6L, 7L), true);
  }

  @Test
  void aMergeThatCrashesAtAnyStepIsFinishedByTheNextProcess() throws Exception {
    dieEverywhere(mergeWork(3, 7), List.of(2L, 3L, 7L), false);
  }

  @Test
  void aDeletionThatCrashesAtAnyStepIsFinishedByTheNextProcess() throws Exception {
    dieEverywhere(deleteWork(5), List.of(2L, 3L, 4L, 6L, 7L), false);
  }

  @Test
  void metadataLostDuringAnApplyIsRebuiltFromTheFiles() throws Exception {
    long operations =
        new Trial(applyWork(5), List.of(5L, 6L, 7L), true, true, 0).live(Long.MAX_VALUE);
    for (long at = 1; at <= operations; at += STEP)
      new Trial(applyWork(5), List.of(5L, 6L, 7L), true, true, at).loseMetadata(at);
  }

  private static void dieEverywhere(Work work, List<Long> left, boolean grows) throws Exception {
    for (boolean power : List.of(true, false)) {
      long operations = new Trial(work, left, grows, power, 0).live(Long.MAX_VALUE);
      for (long at = 1; at <= operations; at += STEP)
        new Trial(work, left, grows, power, at).live(at);
    }
  }

  /** One archive with a dirty image |0,2| and diffs up to gid 7. None of them is explicit. */
  private static final class Trial {
    private final HistoryFixture fixture = new HistoryFixture();
    private final Work work;
    private final List<Long> left;
    private final Random random;
    private final DiffGenerator history;
    private final boolean power;
    private final String how;

    Trial(Work work, List<Long> left, boolean grows, boolean power, long seed) throws IOException {
      this.work = work;
      this.left = left;
      this.random = new Random(seed);
      this.history = new DiffGenerator(random, SECTORS, 1, 0);
      this.how = "%s, %s before operation %d".formatted(work.kind(), power, seed);
      this.power = power;
      fixture.start();
      fixture.add(2L * SECTORS * 512);
      List<DiffGenerator.GeneratedDiff> sent = new ArrayList<>();
      for (int i = 0; i < 7; i++) {
        if (grows && i == 4) history.grow(2 * SECTORS - 3);
        history.write(4);
        sent.add(history.cut());
      }
      fixture.addImage(history, 0, 2, random);
      for (DiffGenerator.GeneratedDiff diff : sent) fixture.send(diff);
    }

    long live(long crashAt) throws Exception {
      AtomicLong operations =
          fixture.crashAt(crashAt, power ? Optional.of(random) : Optional.empty());
      try {
        fixture.run("r1/work", work);
      } catch (ProcessDiedError | IOException expected) {
        // the intended crash
      }
      long count = operations.get();
      fixture.reopen();
      assertEveryPointIsRight();
      fixture.resume();
      finish();
      assertThat(fixture.gids()).as(how).isEqualTo(left);
      assertEveryPointIsRight();
      fixture.reopen();
      assertThat(fixture.gids()).as(how).isEqualTo(left);
      assertThat(fixture.histories.diffStore(VOLUME).excludedDiffs()).as(how).isEmpty();
      fixture.stop();
      return count;
    }

    void loseMetadata(long crashAt) throws Exception {
      fixture.crashAt(crashAt, Optional.of(random));
      try {
        fixture.run("r1/work", work);
      } catch (ProcessDiedError | IOException expected) {
        // the intended crash
      }
      fixture.reopen();
      fixture.rebuildMetadata();
      assertEveryPointIsRight();
      assertThat(fixture.gids()).as(how).contains(5L, 6L, 7L);
      fixture.run("r2/work", work);
      assertThat(fixture.gids()).as(how).isEqualTo(left);
      assertEveryPointIsRight();
      fixture.stop();
    }

    private void finish() throws Exception {
      try {
        fixture.begin("r1/work", work);
      } catch (BackstayException e) {
        throw new AssertionError(how, e);
      }
      assertThat(fixture.await("r1/work").state()).as(how).isEqualTo(State.DONE);
    }

    private void assertEveryPointIsRight() throws Exception {
      assertThat(fixture.gids()).as(how).isNotEmpty();
      for (long gid : fixture.gids())
        assertThat(fixture.image(gid)).as("%s, gid %d", how, gid).isEqualTo(history.imageAt(gid));
    }
  }
}
