package io.backstay.sim.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import io.backstay.sim.SimulatedGroup;
import io.backstay.sim.SimulatedPool;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Random simulations of groups with continuous backup: invariants 1 to 6, 8 and 9 of the design,
 * covering rule M1, rule M2, rule M3, rule X1, rule X2, rule X3, rule X4, rule X8, rule X9, rule
 * X10, rule H1, rule R1, rule R2, rule T1 and rule T2. All seeds run only with {@code -Psoak}.
 */
class FlowSimulationIT {
  private static final int SAMPLE_SIZE = 20;

  private static final int SEEDS = 3_000;

  /**
   * Different seeds from those of {@code ./backstay simulate}, so that the two together find more
   * bugs.
   */
  private static final long FIRST = 2_000_000;

  private static SimulationLength length() {
    return CaseSampler.isSoak() ? SimulationLength.LONG : SimulationLength.SHORT;
  }

  @Test
  void everyMomentIsRestoredExactlyDespiteFaults() {
    CaseSampler.ofSeeds(FIRST, SAMPLE_SIZE, SEEDS).forEach(FlowSimulationIT::live);
  }

  /** Rule Z10. */
  @Test
  @Tag("campaign")
  void everyMomentIsRestoredFromEncryptedArchives() {
    for (long first : List.of(0L, SimulatedPool.FIRST_SEED))
      CaseSampler.ofSeeds(first + SimulatedGroup.FIRST_ENCRYPTED_SEED, 2, SEEDS / 10)
          .forEach(FlowSimulationIT::live);
  }

  /** Rules Q13 to Q17. */
  @Test
  @Tag("campaign")
  void everyMomentIsRestoredFromPoolsWhoseDisksFail() {
    CaseSampler.ofSeeds(SimulatedPool.FIRST_SEED, 2, SEEDS / 5).forEach(FlowSimulationIT::live);
  }

  @Test
  @Tag("campaign")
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
                .formatted(
                    seed, length().replayCommand(seed), String.join("\n", result.lastLines())))
        .isEmpty();
    return result;
  }
}
