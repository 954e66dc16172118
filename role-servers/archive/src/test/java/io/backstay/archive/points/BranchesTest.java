package io.backstay.archive.points;

import static io.backstay.archive.points.TestDiffs.diff;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.Diffs;
import io.backstay.archive.diffs.KeptDiff;
import io.backstay.archive.images.Generations;
import io.backstay.archive.images.Image;
import io.backstay.model.Cut;
import io.backstay.model.Point;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The branches that continue from an image whose history contains hash backups (rule H1). */
@Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BranchesTest {
  private static final int HASH_BACKUPS = 60;

  private static Image image() {
    Cut first = TestDiffs.cut(0);
    Point point =
        new Point(
            0,
            first.time(),
            Optional.empty(),
            true,
            1 << 20,
            0,
            Point.Proof.FROZEN,
            false,
            Optional.empty());
    return new Image(1, "run", point, new Generations(TestDiffs.SESSION, first, first));
  }

  private static List<Long> gids(List<Diffs> branches) {
    return branches.stream()
        .flatMap(branch -> ImageChain.of(image(), branch).ranges().stream())
        .flatMap(range -> IntStream.range(0, range.size()).mapToObj(range::gid))
        .distinct()
        .sorted()
        .toList();
  }

  /** A gap that hash backups have closed several times may be filled by late diffs. */
  @Test
  void eachHashBackupIsFollowedOnceHoweverManyPathsLeadToIt() {
    List<KeptDiff> all = new ArrayList<>();
    for (long at = 0; at < HASH_BACKUPS; at++) {
      all.add(diff(3 * at, 3 * at + 1, false));
      all.add(diff(3 * at + 1, 3 * at + 3, false));
      all.add(diff(3 * at, 3 * at + 3, true));
    }
    List<Diffs> branches = Branches.of(image(), Diffs.of(all));
    assertThat(branches).hasSize(HASH_BACKUPS + 1);
    assertThat(gids(branches)).hasSize(2 * HASH_BACKUPS + 1);
  }

  @Test
  void pointsAfterAGapAreReachedOnlyThroughTheHashBackup() {
    List<KeptDiff> all =
        List.of(diff(0, 1, false), diff(1, 5, true), diff(4, 5, false), diff(5, 6, false));
    assertThat(gids(Branches.of(image(), Diffs.of(all)))).containsExactly(0L, 1L, 5L, 6L);
    assertThat(gids(Branches.of(image(), Diffs.of(all.subList(1, 4))))).containsExactly(0L);
  }
}
