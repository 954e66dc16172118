package io.backstay.archive.points;

import static io.backstay.archive.points.HistoryFixture.applyWork;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffGenerator;
import io.backstay.fake.ProcessDiedError;
import io.backstay.model.OperationReport.State;
import io.backstay.wdiff.DiffRecord.Kind;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Rules G8 and X9: an apply turns data into holes, fills a hole and enlarges the image, and the
 * power fails before any of its disk operations.
 */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("campaign")
class HolesCrashIT {
  /** Sectors in a range. */
  private static final int RANGE = 2048;

  @Test
  void everyListedPointStaysCorrect() throws Exception {
    long operations = live(Long.MAX_VALUE);
    for (long at = 1; at <= operations; at++) live(at);
  }

  private static long live(long crashAt) throws Exception {
    Random random = new Random(crashAt);
    DiffGenerator history = new DiffGenerator(random, 3 * RANGE + 8, 1, 0);
    for (int range : List.of(0, 1, 3)) history.write(range * RANGE, 8, Kind.NORMAL);
    history.cut();
    history.write(0, 2 * RANGE, Kind.DISCARD);
    history.write(2 * RANGE + 8, 8, Kind.NORMAL);
    history.grow(7 * RANGE - 3);
    history.write(5 * RANGE, 8, Kind.NORMAL);
    DiffGenerator.GeneratedDiff changes = history.cut();
    HistoryFixture fixture = new HistoryFixture();
    fixture.start();
    fixture.add(7L * RANGE * 512);
    fixture.addImage(history, 1, 1, random);
    fixture.send(changes);

    AtomicLong operations = fixture.crashAt(crashAt, Optional.of(random));
    try {
      fixture.run("r1/apply", applyWork(2));
    } catch (ProcessDiedError | IOException expected) {
      // the intended crash
    }
    long count = operations.get();

    fixture.reopen();
    assertRight(fixture, history, crashAt);
    fixture.resume();
    fixture.begin("r1/apply", applyWork(2));
    assertThat(fixture.await("r1/apply").state()).isEqualTo(State.DONE);
    assertThat(fixture.gids()).containsExactly(2L);
    assertRight(fixture, history, crashAt);
    fixture.stop();
    return count;
  }

  private static void assertRight(HistoryFixture fixture, DiffGenerator history, long crashAt)
      throws Exception {
    assertThat(fixture.gids()).contains(2L);
    for (long gid : fixture.gids())
      assertThat(fixture.image(gid))
          .as("gid %d after a crash before operation %d", gid, crashAt)
          .isEqualTo(history.imageAt(gid));
  }
}
