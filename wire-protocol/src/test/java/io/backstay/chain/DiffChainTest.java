package io.backstay.chain;

import static io.backstay.chain.WalbNotation.diff;
import static io.backstay.chain.WalbNotation.diffs;
import static io.backstay.chain.WalbNotation.snap;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.backstay.chain.DiffChain.Applicability;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The tables of walb's algebra, row by row. */
class DiffChainTest {
  /**
   * After a full backup from gid 0 to 5. All diffs except two may be merged with the previous one.
   */
  private static final List<Diff> HISTORY =
      diffs("0-->1", "1-->2 M", "2-->5 M", "5-->6", "6-->7 M", "7-->8 M");

  @ParameterizedTest
  @CsvSource({
    "'|0,5|', 0-->1,         '|1,5|'",
    "'|0,5|', 0-->5,         '|5|'",
    "'|0,5|', 0-->6,         '|6|'",
    "'|4,5|', 4-->9,         '|9|'",
    "'|5|',   '|5|-->|6,9|', '|6,9|'",
    "'|6,9|', 6-->7,         '|7,9|'",
    "'|6,9|', 6-->10,        '|10|'",
    "'|3|',   3-->8 C,       '|8|'",
    "'|3,9|', '|3,9|-->|9| C', '|9|'",
    "'|1,5|', 0-->3,         '|3,5|'"
  })
  void aDiffLeadsFromASnapshotToTheExpectedState(String from, String diff, String to) {
    assertThat(DiffChain.snapAfter(snap(from), diff(diff))).isEqualTo(snap(to));
  }

  @ParameterizedTest
  @CsvSource({
    "'|0,5|', 1-->6,   TOO_NEW",
    "'|1,5|', 0-->1,   TOO_OLD",
    "'|4|',   3-->8 C, NOT_APPLICABLE",
    "'|3,9|', 3-->8 C, NOT_APPLICABLE"
  })
  void anInapplicableDiffIsRefused(String from, String diff, Applicability applicability) {
    assertThat(DiffChain.relationToSnap(snap(from), diff(diff))).isEqualTo(applicability);
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DiffChain.snapAfter(snap(from), diff(diff)))
        .withMessageContaining(applicability.name());
  }

  @ParameterizedTest
  @CsvSource({
    "0-->1,           1-->2 M,           0-->2",
    "0-->1 M,         1-->2 M,           0-->2 M",
    "0-->3,           1-->5 M,           0-->5",
    "'|0,2|-->|3,7|', 3-->4 M,           '|0,2|-->|4,7|'",
    "'|0,2|-->|3,7|', 3-->9 M,           '|0,2|-->|9|'",
    "0-->3,           '|3|-->|4,8| M',   '|0|-->|4,8|'"
  })
  void twoDiffsMergeIntoTheExpectedDiff(String earlier, String later, String merged) {
    assertThat(DiffChain.canMerge(diff(earlier), diff(later))).isTrue();
    assertThat(DiffChain.merge(diff(earlier), diff(later)))
        .isEqualTo(diff(merged, diff(later).time()));
  }

  @ParameterizedTest
  @CsvSource({
    "0-->1,   1-->2,     somebody asked for snapshot 1",
    "0-->1,   2-->3 M,   a gap",
    "0-->5,   1-->3 M,   no progress",
    "0-->5,   1-->5 M,   no progress",
    "1-->2,   0-->3 M,   it would begin before",
    "0-->3 C, 3-->4 M,   the first was compared",
    "0-->3,   3-->4 MC,  the second was compared"
  })
  void incompatibleDiffsCannotBeMerged(String earlier, String later, String reason) {
    assertThat(DiffChain.canMerge(diff(earlier), diff(later))).as(reason).isFalse();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DiffChain.merge(diff(earlier), diff(later)));
  }

  @Test
  void theChainTakesTheFurthestReachingDiffAndStopsAtAGap() {
    assertThat(
            ReferenceChain.from(
                snap("|1|"), diffs("0-->1", "0-->3", "1-->2", "2-->4", "3-->4", "5-->6")))
        .containsExactly(diff("0-->3"), diff("3-->4"));
  }

  @Test
  void theShorterDiffWinsIfTwoReachEquallyFar() {
    assertThat(ReferenceChain.from(snap("|1|"), diffs("0-->3", "1-->3")))
        .containsExactly(diff("1-->3"));
  }

  @Test
  void aComparedDiffAppliesOnlyAtItsBeginning() {
    assertThat(ReferenceChain.from(snap("|3|"), diffs("3-->8 C", "2-->5"))).hasSize(1);
    assertThat(ReferenceChain.from(snap("|2|"), diffs("3-->8 C", "2-->5")))
        .containsExactly(diff("2-->5"));
  }

  @ParameterizedTest
  @CsvSource({"5, true", "6, true", "7, true", "8, true", "3, false", "4, false", "9, false"})
  void aGidIsReachedIfAChainEndsThere(long gid, boolean reached) {
    assertThat(ReferenceChain.reaches(snap("|0,5|"), HISTORY, gid)).isEqualTo(reached);
  }

  @Test
  void aGidIsReachedEvenIfAMergedDiffExtendsBeyondIt() {
    assertThat(ReferenceChain.within(snap("|5|"), diffs("5-->6", "6-->7 M", "5-->7"), 6))
        .isEqualTo(diffs("5-->6"));
  }
}
