package io.backstay.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.ManualEnv;
import io.backstay.fake.RecordFixtures;
import io.backstay.wire.Reply;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Metrics for the transfer of a storage's logs. */
class LogMetricsTest {
  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final ManualEnv time = new ManualEnv(Instant.parse("2026-11-21T03:00:00Z"), 1);
  private final LogMetrics meters = new LogMetrics(registry, time);

  private static Reply.LogInfo log(Reply.ShippingInfo shipping) {
    return RecordFixtures.logInfo(
        "nbd+unix:///v",
        1,
        2,
        3,
        4,
        5,
        Optional.empty(),
        1,
        true,
        Optional.empty(),
        0,
        Optional.empty(),
        Optional.ofNullable(shipping));
  }

  private static Reply.ShippingInfo unsent(
      long bytes, Optional<Instant> failingSince, Optional<Instant> oldest) {
    return new Reply.ShippingInfo(
        Optional.empty(),
        bytes,
        2 * bytes,
        Optional.empty(),
        failingSince,
        Optional.empty(),
        oldest,
        Optional.empty());
  }

  private List<String> lines() {
    return registry.scrape().lines().filter(line -> line.startsWith("backstay_wlog")).toList();
  }

  @Test
  void theSizeAndAgeOfTheUnsentLogAreMeasured() {
    Instant failing = time.now().minusSeconds(90);
    Instant oldest = time.now().minusSeconds(120);
    meters.update(Map.of("v", log(unsent(4096, Optional.of(failing), Optional.of(oldest)))));
    assertThat(lines())
        .containsExactlyInAnyOrder(
            "backstay_wlog_unsent_bytes{volume=\"v\"} 4096.0",
            "backstay_wlog_unarchived_bytes{volume=\"v\"} 8192.0",
            "backstay_wlog_lag_seconds{volume=\"v\"} 120.0",
            "backstay_wlog_failing_seconds{volume=\"v\"} 90.0");
  }

  /** A value of zero would mean that all log was sent. */
  @Test
  void aLogThatIsNotRetainedHasNoShippingMetrics() {
    meters.update(Map.of("v", log(null)));
    assertThat(lines()).isEmpty();
    assertThat(registry.scrape()).contains("backstay_log_used_bytes{volume=\"v\"} 1.0");
  }

  /**
   * The ages are computed for each request, so that an alarm does not depend on the facts being
   * updated.
   */
  @Test
  void agesKeepIncreasingBetweenSamples() {
    meters.update(Map.of("v", log(unsent(4096, Optional.empty(), Optional.of(time.now())))));
    time.advance(Duration.ofSeconds(30));
    assertThat(lines()).contains("backstay_wlog_lag_seconds{volume=\"v\"} 30.0");
  }

  @Test
  void aFullySentLogHasNoLagAndAnUnknownLagHasNoValue() {
    meters.update(
        Map.of(
            "all", log(unsent(0, Optional.empty(), Optional.empty())),
            "old", log(unsent(1, Optional.empty(), Optional.empty()))));
    assertThat(lines())
        .contains(
            "backstay_wlog_lag_seconds{volume=\"all\"} 0.0",
            "backstay_wlog_lag_seconds{volume=\"old\"} NaN");
  }
}
