package io.backstay.space;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class FillRateTest {
  private static final long SECOND = 1_000_000_000;

  private final FillRate rate = new FillRate(Duration.ofMinutes(1));
  private long nanos = 77 * SECOND;
  private long bytes = 1L << 40;

  private void run(int seconds, long bytesPerSecond) {
    for (int i = 0; i < seconds; i += 5) {
      rate.addSample(bytes, nanos);
      nanos += 5 * SECOND;
      bytes += 5 * bytesPerSecond;
    }
    rate.addSample(bytes, nanos);
  }

  @Test
  void steadyGrowthIsDetectedAndForgottenWithinMinutes() {
    assertThat(rate.bytesPerSecond()).isZero();
    run(5, 0);
    assertThat(rate.bytesPerSecond()).as("the first size is no growth").isZero();
    run(60, 1000);
    assertThat(rate.bytesPerSecond()).isBetween(600L, 660L);
    run(600, 1000);
    assertThat(rate.bytesPerSecond()).isBetween(999L, 1000L);
    run(600, 0);
    assertThat(rate.bytesPerSecond()).isZero();
  }

  @Test
  void aBurstIsAveragedOverAMinute() {
    run(300, 0);
    run(5, 12_000);
    assertThat(rate.bytesPerSecond()).isBetween(900L, 1000L);
  }

  @Test
  void twoSimultaneousSamplesChangeNothing() {
    run(60, 1000);
    long before = rate.bytesPerSecond();
    rate.addSample(bytes + 1_000_000, nanos);
    assertThat(rate.bytesPerSecond()).isEqualTo(before);
  }
}
