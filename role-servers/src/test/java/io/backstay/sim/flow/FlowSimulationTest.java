package io.backstay.sim.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.sim.SimulatedPool;
import io.backstay.twin.Extra;
import io.backstay.twin.Sample;
import io.backstay.twin.Sampled;
import io.backstay.twin.Slow;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Random simulations of groups with continuous backup: invariants 1 to 6, 8 and 9 of the design,
 * covering rule M1, rule M2, rule M3, rule X1, rule X2, rule X3, rule X4, rule X8, rule X9, rule
 * X10, rule H1, rule R1, rule R2, rule T1 and rule T2. All seeds run only with {@code --long}.
 */
@Slow
class FlowSimulationTest {
  private static final int IN_FIXED_SET = 20;

  private static final int SEEDS = 3_000;

  /**
   * Different seeds from those of {@code ./backstay simulate}, so that the two together find more
   * bugs.
   */
  private static final long FIRST = 2_000_000;

  private static Length length() {
    return Boolean.getBoolean("backstay.long") ? Length.LONG : Length.SHORT;
  }

  @Sampled
  @Test
  void everyMomentIsRestoredExactlyDespiteFaults() {
    Sample.ofSeeds(FIRST, IN_FIXED_SET, SEEDS).forEach(FlowSimulationTest::live);
  }

  /** Rules Q13 to Q17. */
  @Extra
  @Sampled
  @Test
  void soItIsWithArchivesOnPoolsWhoseDisksFail() {
    Sample.ofSeeds(SimulatedPool.FIRST_SEED, 2, SEEDS / 5).forEach(FlowSimulationTest::live);
  }

  @Extra
  @Test
  void theSameSeedGivesTheSameSimulationBitForBit() {
    for (long seed = 3; seed <= 5; seed++) {
      FlowWorld.Result once = live(seed);
      FlowWorld.Result again = live(seed);
      assertThat(again.hash()).as("seed %d", seed).isEqualTo(once.hash());
      assertThat(again.steps()).isEqualTo(once.steps());
      assertThat(again.nanos()).isEqualTo(once.nanos());
      assertThat(again.faults()).isEqualTo(once.faults());
      assertThat(again.restoresCompared()).isEqualTo(once.restoresCompared());
    }
  }

  private static FlowWorld.Result live(long seed) {
    FlowWorld.Result result = FlowWorld.run(seed, length(), Optional.empty());
    assertThat(result.failure())
        .as(() ->
            "seed %d; replay: %s%n%s"
                .formatted(seed, length().replay(seed), String.join("\n", result.lastLines())))
        .isEmpty();
    return result;
  }
}
