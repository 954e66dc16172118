package io.backstay.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Rule G5. */
class HeapTrimmerTest {
  private static boolean isDue(long mebibytes, long trimmedMebibytes, int minutes) {
    return HeapTrimmer.isDue(mebibytes << 20, trimmedMebibytes << 20, Duration.ofMinutes(minutes));
  }

  @Test
  void aLargeHeapIsCollectedWhenItHasGrownByHalfOrAfterAFewMinutes() {
    assertThat(isDue(96, 20, 60)).isFalse();
    assertThat(isDue(100, 20, 0)).isTrue();
    assertThat(isDue(1400, 1000, 1)).isFalse();
    assertThat(isDue(1600, 1000, 1)).isTrue();
    assertThat(isDue(1000, 1000, 6)).isTrue();
  }
}
