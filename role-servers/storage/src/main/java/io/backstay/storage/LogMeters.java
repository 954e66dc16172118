package io.backstay.storage;

import io.backstay.seam.Time;
import io.backstay.wire.Reply.LogFacts;
import io.backstay.wire.Reply.ShippingFacts;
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
final class LogMeters {
  private final Map<MultiGauge, ToDoubleFunction<LogFacts>> gauges = new LinkedHashMap<>();
  private final Map<MultiGauge, ToDoubleFunction<ShippingFacts>> ways = new LinkedHashMap<>();
  private final Time time;

  LogMeters(MeterRegistry registry, Time time) {
    this.time = time;
    gauge(registry, "used", "bytes", "log in use", LogFacts::usedBytes);
    gauge(registry, "capacity", "bytes", "maximum size of the log", LogFacts::capacityBytes);
    gauge(registry, "fill.rate", "bytes", "growth per second, smoothed", LogFacts::bytesPerSecond);
    gauge(
        registry,
        "not.durable",
        "bytes",
        "amount of recent log data that would be lost in a power failure",
        LogFacts::notDurableBytes);
    gauge(
        registry,
        "not.written",
        "bytes",
        "amount of recent log data not yet confirmed as written to the data device",
        LogFacts::notWrittenBytes);
    gauge(
        registry,
        "time.to.full",
        "seconds",
        "time until the log is full at the current rate; infinite if it is not filling up",
        facts -> facts.secondsToFull().map(Long::doubleValue).orElse(Double.POSITIVE_INFINITY));
    gauge(registry, "cuts", null, "cuts in the log", LogFacts::cuts);
    gauge(
        registry,
        "protected",
        null,
        "1 if the log is kept for an archive, else 0",
        facts -> facts.protectedNow() ? 1 : 0);
    gauge(
        registry,
        "given.up",
        null,
        "1 if the log was discarded before an archive received it, else 0",
        facts -> facts.givenUp().isPresent() ? 1 : 0);
    way(
        registry,
        "unsent",
        "bytes",
        "amount of log data that no proxy has stored yet",
        ShippingFacts::unsentBytes);
    way(
        registry,
        "unarchived",
        "bytes",
        "amount of durable log data not yet confirmed by every archive",
        ShippingFacts::unarchivedBytes);
    way(
        registry,
        "lag",
        "seconds",
        "age of the oldest write that no proxy has stored; 0 if there is none, NaN if unknown",
        this::lagSeconds);
    way(
        registry,
        "failing",
        "seconds",
        "time since the proxies stopped accepting the log; 0 while any proxy accepts it",
        facts -> facts.failingSince().map(this::secondsSince).orElse(0.0));
  }

  private double lagSeconds(ShippingFacts facts) {
    return facts.unsentBytes() == 0
        ? 0
        : facts.oldestUnsent().map(this::secondsSince).orElse(Double.NaN);
  }

  private double secondsSince(Instant since) {
    return Math.max(0, Duration.between(since, time.now()).toMillis() / 1000.0);
  }

  private void gauge(
      MeterRegistry registry,
      String name,
      String unit,
      String description,
      ToDoubleFunction<LogFacts> value) {
    gauges.put(
        MultiGauge.builder("backstay.log." + name)
            .description(description)
            .baseUnit(unit)
            .register(registry),
        value);
  }

  private void way(
      MeterRegistry registry,
      String name,
      String unit,
      String description,
      ToDoubleFunction<ShippingFacts> value) {
    ways.put(
        MultiGauge.builder("backstay.wlog." + name)
            .description(description)
            .baseUnit(unit)
            .register(registry),
        value);
  }

  /**
   * @param facts the facts of all served volumes, by name; update them every few seconds
   */
  void show(Map<String, LogFacts> facts) {
    gauges.forEach((gauge, value) -> gauge.register(rows(facts, value), true));
    Map<String, ShippingFacts> sending = new TreeMap<>();
    facts.forEach((volume, each) -> each.shipping().ifPresent(way -> sending.put(volume, way)));
    ways.forEach((gauge, value) -> gauge.register(rows(sending, value), true));
  }

  private static <T> List<MultiGauge.Row<?>> rows(Map<String, T> all, ToDoubleFunction<T> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    all.forEach(
        (volume, each) -> rows.add(MultiGauge.Row.of(Tags.of("volume", volume), each, value)));
    return rows;
  }
}
