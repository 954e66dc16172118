package io.backstay.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Random simulations: invariants 3 and 5 to 10 of the design, and rules K2, K3, K4, K6, L3, L10,
 * X8, X9, X10. All seeds run only with {@code -Psoak}.
 */
class SimulationIT {
  private static final int SAMPLE_SIZE = 30;
  private static final int SEEDS = 5000;

  /**
   * Different seeds from those of {@code ./backstay simulate}, so that the two together find more
   * bugs.
   */
  private static final long FIRST = 1_000_000;

  @Test
  void everyByteIsRestoredAndAllWorkFinishesDespiteFaults() {
    CaseSampler.ofSeeds(FIRST, SAMPLE_SIZE, SEEDS).forEach(SimulationIT::live);
  }

  /** Rule Z10. */
  @Test
  @Tag("campaign")
  void everyByteIsRestoredFromAnEncryptedArchive() {
    for (long first : List.of(0L, SimulatedPool.FIRST_SEED))
      CaseSampler.ofSeeds(first + SimulatedGroup.FIRST_ENCRYPTED_SEED, 2, SEEDS / 10)
          .forEach(SimulationIT::live);
  }

  /** Rules Q13 to Q17. */
  @Test
  @Tag("campaign")
  void everyByteIsRestoredFromAPoolWhoseDisksFail() {
    CaseSampler.ofSeeds(SimulatedPool.FIRST_SEED, 4, SEEDS / 5).forEach(SimulationIT::live);
  }

  @Test
  @Tag("campaign")
  void aPoolRecoversWhenTwoDisksAreLostWhileAThirdIsStale() {
    live(100_000_755);
  }

  @Test
  @Tag("campaign")
  void theSameSeedGivesTheSameSimulationBitForBit() {
    for (long seed = 1; seed <= 10; seed++) {
      Simulation.Result once = live(seed);
      Simulation.Result again = live(seed);
      assertThat(again.hash()).as("seed %d", seed).isEqualTo(once.hash());
      assertThat(again.steps()).isEqualTo(once.steps());
      assertThat(again.nanos()).isEqualTo(once.nanos());
      assertThat(again.faults()).isEqualTo(once.faults());
      assertThat(again.bytesCompared()).isEqualTo(once.bytesCompared());
    }
  }

  @Test
  void differentSeedsGiveDifferentSimulations() {
    assertThat(live(1).hash()).isNotEqualTo(live(2).hash());
  }

  private static Simulation.Result live(long seed) {
    Simulation.Result result = Simulation.run(seed, Optional.empty());
    assertThat(result.failure())
        .as(() ->
            "seed %d; replay: ./backstay simulate --seeds 1 --seed %d --verbose%n%s"
                .formatted(seed, seed, String.join("\n", result.lastLines())))
        .isEmpty();
    return result;
  }
}
