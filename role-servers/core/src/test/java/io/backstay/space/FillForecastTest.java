package io.backstay.space;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Rule P16. */
class FillForecastTest {
  private static final long SECOND = 1_000_000_000;

  private final FillForecast forecast = new FillForecast();
  private long nanos = 77 * SECOND;
  private long came = 1L << 40;
  private long gone = 1L << 39;

  private void run(int seconds, long coming, long going) {
    for (int i = 0; i < seconds; i += 5) {
      forecast.addSample(came, gone, nanos);
      nanos += 5 * SECOND;
      came += 5 * coming;
      gone += 5 * going;
    }
    forecast.addSample(came, gone, nanos);
  }

  @Test
  void thereIsNoForecastInTheFirstSeconds() {
    assertThat(forecast.growthRate(true)).isZero();
    run(25, 1000, 0);
    assertThat(forecast.growthRate(true)).isZero();
    run(5, 1000, 0);
    assertThat(forecast.growthRate(true)).isEqualTo(1000);
  }

  @Test
  void aStoreThatDrainsAsFastAsItFillsIsNeverFull() {
    run(900, 1000, 1000);
    assertThat(FillForecast.secondsToFull(1 << 20, forecast.growthRate(false))).isEmpty();
    assertThat(forecast.inflowRate()).isEqualTo(1000);
  }

  /**
   * The earlier minutes, when everything was still draining, do not make the forecast too
   * optimistic.
   */
  @Test
  void theForecastIsCorrectAsSoonAsDrainingStops() {
    run(900, 1000, 1000);
    run(5, 1000, 0);
    assertThat(FillForecast.secondsToFull(3_600_000, forecast.growthRate(true))).contains(3600L);
  }

  @Test
  void aStoreThatHasStoppedFillingIsNeverFull() {
    run(600, 1000, 0);
    run(125, 1000, 1000);
    assertThat(FillForecast.secondsToFull(1 << 20, forecast.growthRate(false))).isEmpty();
  }

  @Test
  void aBurstBarelyChangesTheForecastAndIsForgotten() {
    run(900, 1000, 0);
    run(5, 10_000, 0);
    assertThat(forecast.growthRate(true)).isBetween(1050L, 1100L);
    run(900, 1000, 0);
    assertThat(forecast.growthRate(true)).isEqualTo(1000);
  }

  @Test
  void anOverfullStoreIsFullNow() {
    assertThat(FillForecast.secondsToFull(-5, 1)).contains(0L);
  }
}
