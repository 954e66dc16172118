package io.backstay.archive.points;

import static io.backstay.archive.points.TestDiffs.diff;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.StoredDiff;
import io.backstay.archive.images.ImageCutInterval;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageRef;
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
class BranchResolverTest {
  private static final int HASH_BACKUPS = 60;

  private static ImageRecord image() {
    Cut first = TestDiffs.cut(0);
    Point point =
        new Point(
            0,
            first.time(),
            Optional.empty(),
            true,
            1 << 20,
            0,
            Point.ConsistencyProof.FROZEN,
            false,
            Optional.empty());
    return new ImageRecord(
        new ImageRef(1, 1, point.sizeBytes()),
        "run",
        point,
        new ImageCutInterval(TestDiffs.SESSION, first, first));
  }

  private static List<Long> gids(List<DiffList> branches) {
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
    List<StoredDiff> all = new ArrayList<>();
    for (long at = 0; at < HASH_BACKUPS; at++) {
      all.add(diff(3 * at, 3 * at + 1, false));
      all.add(diff(3 * at + 1, 3 * at + 3, false));
      all.add(diff(3 * at, 3 * at + 3, true));
    }
    List<DiffList> branches = BranchResolver.ofLogged(image(), DiffList.of(all));
    assertThat(branches).hasSize(HASH_BACKUPS + 1);
    assertThat(gids(branches)).hasSize(2 * HASH_BACKUPS + 1);
  }

  @Test
  void pointsAfterAGapAreReachedOnlyThroughTheHashBackup() {
    List<StoredDiff> all =
        List.of(diff(0, 1, false), diff(1, 5, true), diff(4, 5, false), diff(5, 6, false));
    assertThat(gids(BranchResolver.ofLogged(image(), DiffList.of(all))))
        .containsExactly(0L, 1L, 5L, 6L);
    assertThat(gids(BranchResolver.ofLogged(image(), DiffList.of(all.subList(1, 4)))))
        .containsExactly(0L);
  }
}
