package io.backstay.fake;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.backstay.fake.CaseSampler.Size;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class CaseSamplerTest {
  private static final List<Integer> CASES = IntStream.range(0, 100).boxed().toList();

  @Test
  void aSmallSampleIsRepeatableAndContainsThePinnedCases() {
    assertThat(CaseSampler.of(Size.SMALL, CASES, 3, number -> number == 7))
        .hasSize(4)
        .contains(7)
        .isEqualTo(CaseSampler.of(Size.SMALL, CASES, 3, number -> number == 7));
  }

  @Test
  void theLongerProfilesRunEveryCaseAndMoreSeeds() {
    assertThat(CaseSampler.of(Size.FULL, CASES, 3, _ -> false)).isEqualTo(CASES);
    assertThat(CaseSampler.of(Size.SOAK, CASES, 3, _ -> false)).isEqualTo(CASES);
    assertThat(CaseSampler.ofSeeds(Size.FULL, 1, 100, 2, 500)).hasSize(26).startsWith(100L);
    assertThat(CaseSampler.ofSeeds(Size.SOAK, 1, 100, 2, 500)).hasSize(500).startsWith(100L);
  }

  @Test
  void eachRangeHasNewSeeds() {
    assertThat(CaseSampler.ofSeeds(Size.SMALL, 1, 100, 2, 500)).containsExactly(100L, 101L);
    assertThat(CaseSampler.ofSeeds(Size.SMALL, 2, 100, 2, 500)).containsExactly(102L, 103L);
  }

  @Test
  void theShardsTogetherContainEachSeedOnce() {
    assertThat(shardOfSevenSeeds("1/3")).containsExactly(0L, 1L);
    assertThat(shardOfSevenSeeds("2/3")).containsExactly(2L, 3L);
    assertThat(shardOfSevenSeeds("3/3")).containsExactly(4L, 5L, 6L);
  }

  @Test
  void aShardThatWouldTestNothingIsRefused() {
    for (String shard : List.of("0/3", "4/3", "1/8", "3"))
      assertThatIllegalArgumentException().as(shard).isThrownBy(() -> shardOfSevenSeeds(shard));
  }

  private static LongStream shardOfSevenSeeds(String shard) {
    return CaseSampler.shard(LongStream.range(0, 7), shard);
  }
}
