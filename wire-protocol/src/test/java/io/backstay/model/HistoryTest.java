package io.backstay.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.wire.Cbor;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Which of two copies is newer (rules J1, J3). */
class HistoryTest {
  private final Random random = new Random(1);
  private final History original = History.first(random);
  private final History rehearsal = original.fork(57, random);

  private static CatalogMark at(History history, long revision) {
    return new CatalogMark(history, revision);
  }

  @Test
  void theRevisionDecidesWithinOneHistory() {
    assertThat(at(original, 58).continues(at(original, 57))).isTrue();
    assertThat(at(original, 57).continues(at(original, 57))).isTrue();
    assertThat(at(original, 57).continues(at(original, 58))).isFalse();
  }

  @Test
  void aHistoryContinuesItsParentUpToTheFork() {
    assertThat(at(rehearsal, 3).continues(at(original, 57))).isTrue();
    assertThat(at(rehearsal, 99).continues(at(original, 58)))
        .as("the original continued, too")
        .isFalse();
    assertThat(at(original, 99).continues(at(rehearsal, 1))).isFalse();
    assertThat(at(original, 57).continues(at(rehearsal, 57))).isFalse();
  }

  @Test
  void aHigherRevisionOfASiblingDoesNotCount() {
    History other = original.fork(57, random);
    assertThat(at(other, 1L << 40).continues(at(rehearsal, 58))).isFalse();
    assertThat(at(rehearsal, 58).continues(at(other, 1L << 40))).isFalse();
  }

  @Test
  void aRehearsalOfARehearsalDescendsFromBoth() {
    History third = rehearsal.fork(80, random);
    assertThat(third.comesFrom(rehearsal.id())).isTrue();
    assertThat(third.comesFrom(original.id())).isTrue();
    assertThat(at(third, 0).continues(at(original, 57))).isTrue();
    assertThat(at(third, 0).continues(at(original, 58))).isFalse();
    assertThat(at(third, 0).continues(at(rehearsal, 80))).isTrue();
    assertThat(at(third, 0).continues(at(rehearsal, 81))).isFalse();
  }

  @Test
  void aHistoryIsLimitedInSizeAndDropsTheOldestForks() {
    History newest = original;
    for (int i = 0; i < 100; i++) newest = newest.fork(i, random);
    assertThat(newest.forks()).hasSize(64);
    assertThat(newest.comesFrom(original.id())).isFalse();
  }

  @Test
  void aHistorySurvivesSerialization() throws Exception {
    CatalogMark mark = at(rehearsal, 58);
    assertThat(Cbor.read(Cbor.write(mark), CatalogMark.class)).isEqualTo(mark);
    assertThatThrownBy(() -> new History("../x", List.of())).hasMessageContaining("../x");
  }
}
