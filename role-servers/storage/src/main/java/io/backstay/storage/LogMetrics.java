package io.backstay.storage;

import io.backstay.platform.Env;
import io.backstay.wire.Reply.LogInfo;
import io.backstay.wire.Reply.ShippingInfo;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;

/**
 * Log metrics for all volumes on this storage server. Sending metrics exist only for volumes whose
 * log is sent to an archive.
 */
final class LogMetrics {
  private final Map<MultiGauge, ToDoubleFunction<LogInfo>> gauges = new LinkedHashMap<>();
  private final Map<MultiGauge, ToDoubleFunction<ShippingInfo>> shippingGauges =
      new LinkedHashMap<>();
  private final Env env;

  LogMetrics(MeterRegistry registry, Env env) {
    this.env = env;
    addGauge(registry, "used", "bytes", "log in use", LogInfo::usedBytes);
    addGauge(registry, "capacity", "bytes", "maximum size of the log", LogInfo::capacityBytes);
    addGauge(
        registry, "fill.rate", "bytes", "growth per second, smoothed", LogInfo::bytesPerSecond);
    addGauge(
        registry,
        "not.durable",
        "bytes",
        "amount of recent log data that would be lost in a power failure",
        LogInfo::notDurableBytes);
    addGauge(
        registry,
        "not.written",
        "bytes",
        "amount of recent log data not yet confirmed as written to the data device",
        LogInfo::notWrittenBytes);
    addGauge(
        registry,
        "time.to.full",
        "seconds",
        "time until the log is full at the current rate; infinite if it is not filling up",
        info -> info.secondsToFull().map(Long::doubleValue).orElse(Double.POSITIVE_INFINITY));
    addGauge(registry, "cuts", null, "cuts in the log", LogInfo::cuts);
    addGauge(
        registry,
        "protected",
        null,
        "1 if the log is kept for an archive, else 0",
        info -> info.protectedNow() ? 1 : 0);
    addGauge(
        registry,
        "discarded",
        null,
        "1 if the log was discarded before an archive received it, else 0",
        info -> info.discarded().isPresent() ? 1 : 0);
    addShippingGauge(
        registry,
        "unsent",
        "bytes",
        "amount of log data that no proxy has stored yet",
        ShippingInfo::unsentBytes);
    addShippingGauge(
        registry,
        "unarchived",
        "bytes",
        "amount of durable log data not yet confirmed by every archive",
        ShippingInfo::unarchivedBytes);
    addShippingGauge(
        registry,
        "lag",
        "seconds",
        "age of the oldest write that no proxy has stored; 0 if there is none, NaN if unknown",
        this::lagSeconds);
    addShippingGauge(
        registry,
        "failing",
        "seconds",
        "time since the proxies stopped accepting the log; 0 while any proxy accepts it",
        info -> info.failingSince().map(this::secondsSince).orElse(0.0));
  }

  private double lagSeconds(ShippingInfo info) {
    return info.unsentBytes() == 0
        ? 0
        : info.oldestUnsent().map(this::secondsSince).orElse(Double.NaN);
  }

  private double secondsSince(Instant since) {
    return Math.max(0, Duration.between(since, env.now()).toMillis() / 1000.0);
  }

  private void addGauge(
      MeterRegistry registry,
      String name,
      String unit,
      String description,
      ToDoubleFunction<LogInfo> value) {
    gauges.put(
        MultiGauge.builder("backstay.log." + name)
            .description(description)
            .baseUnit(unit)
            .register(registry),
        value);
  }

  private void addShippingGauge(
      MeterRegistry registry,
      String name,
      String unit,
      String description,
      ToDoubleFunction<ShippingInfo> value) {
    shippingGauges.put(
        MultiGauge.builder("backstay.wlog." + name)
            .description(description)
            .baseUnit(unit)
            .register(registry),
        value);
  }

  /**
   * @param info the facts of all served volumes, by name; update them every few seconds
   */
  void update(Map<String, LogInfo> info) {
    gauges.forEach((gauge, value) -> gauge.register(rows(info, value), true));
    Map<String, ShippingInfo> sending = new TreeMap<>();
    info.forEach(
        (volume, log) -> log.shipping().ifPresent(shipping -> sending.put(volume, shipping)));
    shippingGauges.forEach((gauge, value) -> gauge.register(rows(sending, value), true));
  }

  private static <T> List<MultiGauge.Row<?>> rows(Map<String, T> all, ToDoubleFunction<T> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    all.forEach(
        (volume, source) -> rows.add(MultiGauge.Row.of(Tags.of("volume", volume), source, value)));
    return rows;
  }
}
