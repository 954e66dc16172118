package io.backstay.archive.retention;

import static io.backstay.archive.points.TestDiffs.diff;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.StoredDiff;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The diffs that a merge combines, and the amount of data that it reads. */
class MergePlannerTest {
  private static final int DIFFS = 5000;

  @Test
  void eachDiffIsReadAFewTimesHoweverManyThereAre() {
    List<StoredDiff> chain = new ArrayList<>();
    for (long gid = 0; gid < DIFFS; gid++) chain.add(diff(gid, gid + 1, false));
    long read = 0;
    for (int next = 0; chain.size() > 1; ) {
      if (next >= chain.size() - 1) next = 0;
      List<StoredDiff> step = MergePlanner.nextGroup(chain, next, _ -> false).orElseThrow();
      int first = chain.indexOf(step.getFirst());
      next = first + 1;
      chain.subList(first, first + step.size()).clear();
      StoredDiff merged = diff(step.getFirst().begin().gid(), step.getLast().end().gid(), false);
      chain.add(first, merged);
      read += merged.fileBytes();
    }
    assertThat(read).isLessThan(8L * DIFFS);
  }

  /** Rule G11: otherwise a busy volume could not be thinned to weekly or monthly points. */
  @Test
  void twoDiffsAreMergedHoweverLargeTheyAre() {
    long large = 1L << 40;
    List<StoredDiff> chain = List.of(diff(0, large, false), diff(large, 2 * large, false));
    assertThat(MergePlanner.nextGroup(chain, 0, _ -> false)).contains(chain);
  }
}
