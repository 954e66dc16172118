package io.backstay.sim.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.CaseSampler;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Random simulations of one logged volume: invariants 1, 2 and 6 of the design, covering rule L1,
 * rule L2, rule L3, rule L4, rule L5, rule L6, rule L7, rule L9, rule M1, rule M2 and rule M4. All
 * seeds run only with {@code -Psoak}.
 */
class LogSimulationIT {
  private static final int SAMPLE_SIZE = 250;
  private static final int SEEDS = 100_000;

  /**
   * Different seeds from those of {@code ./backstay simulate}, so that the two together find more
   * bugs.
   */
  private static final long FIRST = 1_000_000;

  @Test
  void noGuaranteedWriteIsLostHoweverAProcessDies() {
    CaseSampler.ofSeeds(FIRST, SAMPLE_SIZE, SEEDS).forEach(LogSimulationIT::live);
  }

  @Test
  void aVolumeMayBeClosedWhileItsLogIsBeingRead() {
    live(1_021_291);
  }

  @Test
  @Tag("campaign")
  void theSameSeedGivesTheSameSimulationBitForBit() {
    for (long seed = 1; seed <= 20; seed++) {
      LogWorldResult once = live(seed);
      LogWorldResult again = live(seed);
      assertThat(again.hash()).as("seed %d", seed).isEqualTo(once.hash());
      assertThat(again.steps()).isEqualTo(once.steps());
      assertThat(again.nanos()).isEqualTo(once.nanos());
    }
  }

  private static LogWorldResult live(long seed) {
    LogWorldResult result = LogWorld.run(seed, Optional.empty());
    assertThat(result.failure())
        .as(() ->
            "seed %d; replay: ./backstay simulate --log --seeds 1 --seed %d --verbose%n%s"
                .formatted(seed, seed, String.join("\n", result.lastLines())))
        .isEmpty();
    return result;
  }
}
