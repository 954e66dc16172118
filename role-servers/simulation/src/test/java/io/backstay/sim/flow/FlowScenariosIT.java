package io.backstay.sim.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.sim.SimulatedRunOutcome;
import io.backstay.sim.StoredRun;
import org.junit.jupiter.api.Test;

/**
 * Regression tests for bugs found by random simulations of continuous backup. Each has its own
 * test, because a seed produces a different sequence whenever the code changes.
 */
class FlowScenariosIT {
  private static void runScenario(long seed, FlowWorld.VolumeScenario volumeScenario) {
    FlowWorld.Result result = FlowWorld.runScenario(seed, volumeScenario);
    assertThat(result.failure())
        .as(() -> "seed %d:%n%s".formatted(seed, String.join("\n", result.lastLines())))
        .isEmpty();
  }

  /**
   * Invariant 9, rule L4. Past bug: one failed flush of its data device made a volume fail
   * permanently, and its backup waited forever. Now the volume is reopened and its log is
   * reapplied.
   */
  @Test
  void aVolumeWhoseDeviceFailedOnceIsServedAgainAndBackedUp() {
    for (long seed = 0; seed < 8; seed++) {
      runScenario(
          seed,
          (world, volume) -> {
            world.failDataFlush(volume);
            StoredRun backup = world.operators().backUp(volume, volume.record().primary());
            assertThat(backup.outcome()).get().isInstanceOf(SimulatedRunOutcome.Done.class);
          });
    }
  }
}
