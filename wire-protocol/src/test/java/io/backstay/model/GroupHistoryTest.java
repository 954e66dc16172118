package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.wire.Cbor;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Which of two copies is newer (rules J1, J3). */
class GroupHistoryTest {
  private final Random random = new Random(1);
  private final GroupHistory original = GroupHistory.initial(random);
  private final GroupHistory rehearsal = original.fork(57, random);

  private static CatalogVersion at(GroupHistory history, long revision) {
    return new CatalogVersion(history, revision);
  }

  @Test
  void theRevisionDecidesWithinOneHistory() {
    assertThat(at(original, 58).includes(at(original, 57))).isTrue();
    assertThat(at(original, 57).includes(at(original, 57))).isTrue();
    assertThat(at(original, 57).includes(at(original, 58))).isFalse();
  }

  @Test
  void aHistoryContinuesItsParentUpToTheFork() {
    assertThat(at(rehearsal, 3).includes(at(original, 57))).isTrue();
    assertThat(at(rehearsal, 99).includes(at(original, 58)))
        .as("the original continued, too")
        .isFalse();
    assertThat(at(original, 99).includes(at(rehearsal, 1))).isFalse();
    assertThat(at(original, 57).includes(at(rehearsal, 57))).isFalse();
  }

  @Test
  void aHigherRevisionOfASiblingDoesNotCount() {
    GroupHistory other = original.fork(57, random);
    assertThat(at(other, 1L << 40).includes(at(rehearsal, 58))).isFalse();
    assertThat(at(rehearsal, 58).includes(at(other, 1L << 40))).isFalse();
  }

  @Test
  void aRehearsalOfARehearsalDescendsFromBoth() {
    GroupHistory third = rehearsal.fork(80, random);
    assertThat(third.descendsFrom(rehearsal.id())).isTrue();
    assertThat(third.descendsFrom(original.id())).isTrue();
    assertThat(at(third, 0).includes(at(original, 57))).isTrue();
    assertThat(at(third, 0).includes(at(original, 58))).isFalse();
    assertThat(at(third, 0).includes(at(rehearsal, 80))).isTrue();
    assertThat(at(third, 0).includes(at(rehearsal, 81))).isFalse();
  }

  @Test
  void aHistoryIsLimitedInSizeAndDropsTheOldestForks() {
    GroupHistory newest = original;
    for (int i = 0; i < 100; i++) newest = newest.fork(i, random);
    assertThat(newest.forks()).hasSize(64);
    assertThat(newest.descendsFrom(original.id())).isFalse();
  }

  @Test
  void aHistorySurvivesSerialization() throws Exception {
    CatalogVersion mark = at(rehearsal, 58);
    assertThat(Cbor.read(Cbor.write(mark), CatalogVersion.class)).isEqualTo(mark);
    assertThatThrownBy(() -> new GroupHistory("../x", List.of())).hasMessageContaining("../x");
  }
}
