package io.backstay.proxy;

import io.backstay.platform.Env;
import io.backstay.wire.Reply;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleFunction;

/** The metrics of a proxy's spools, one row for each volume and archive. */
final class SpoolMetrics {
  private final ProxyVolumeRegistry volumes;
  private final Env env;
  private final MultiGauge pending;
  private final MultiGauge pendingBytes;
  private final MultiGauge lag;
  private final MultiGauge failing;
  private final MultiGauge quarantineCount;

  SpoolMetrics(ProxyVolumeRegistry volumes, Env env, MeterRegistry registry) {
    this.volumes = volumes;
    this.env = env;
    this.pending =
        MultiGauge.builder("backstay.wdiff.pending")
            .description("diffs that the archive does not have yet")
            .register(registry);
    this.pendingBytes =
        MultiGauge.builder("backstay.wdiff.pending.size")
            .description("size of the diffs that the archive does not have yet")
            .baseUnit("bytes")
            .register(registry);
    this.lag =
        MultiGauge.builder("backstay.wdiff.lag")
            .description(
                "age of the oldest diff that the archive does not have yet; 0 if there is none")
            .baseUnit("seconds")
            .register(registry);
    this.failing =
        MultiGauge.builder("backstay.wdiff.failing")
            .description(
                "time since the archive stopped accepting diffs; 0 while it is" + " accepting them")
            .baseUnit("seconds")
            .register(registry);
    this.quarantineCount =
        MultiGauge.builder("backstay.wdiff.quarantined")
            .description("diffs that an archive permanently rejected")
            .register(registry);
    Gauge.builder("backstay.spool.time.to.full", volumes, SpoolMetrics::secondsToFull)
        .description(
            "time until there is no space for more diffs; infinite if the spool is not growing")
        .baseUnit("seconds")
        .register(registry);
  }

  /** Call this every few seconds. */
  void refresh() {
    volumes.all().forEach(VolumeDiffForwarder::sampleGrowth);
    pending.register(rows(Reply.DiffDeliveryInfo::diffs), true);
    pendingBytes.register(rows(Reply.DiffDeliveryInfo::bytes), true);
    lag.register(rows(delivery -> secondsSince(delivery.oldest())), true);
    failing.register(rows(delivery -> secondsSince(delivery.failingSince())), true);
    quarantineCount.register(
        volumes.all().stream()
            .map(volume ->
                MultiGauge.Row.of(
                    Tags.of("volume", volume.name()), volume.spool().files().quarantineCount()))
            .toList(),
        true);
  }

  private static double secondsToFull(ProxyVolumeRegistry volumes) {
    return volumes
        .spoolDisk()
        .secondsToFull()
        .map(Long::doubleValue)
        .orElse(Double.POSITIVE_INFINITY);
  }

  /** Clamped to zero, because the clocks of two hosts may differ slightly. */
  private double secondsSince(Optional<Instant> since) {
    return since
        .map(time -> Math.max(0, Duration.between(time, env.now()).toMillis() / 1000.0))
        .orElse(0.0);
  }

  private List<MultiGauge.Row<?>> rows(ToDoubleFunction<Reply.DiffDeliveryInfo> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (VolumeDiffForwarder volume : volumes.all()) {
      for (Reply.DiffDeliveryInfo delivery : volume.deliveries()) {
        Tags tags = Tags.of("volume", volume.name(), "archive", delivery.archive());
        rows.add(MultiGauge.Row.of(tags, delivery, value));
      }
    }
    return rows;
  }
}
