package io.backstay.archive;

import io.backstay.wire.PoolInfo;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** The metrics of an archive's pool of disks. */
public final class PoolMetrics {
  private final MeterRegistry registry;
  private final Map<MultiGauge, Function<PoolInfo, Stream<Row<?>>>> gauges = new LinkedHashMap<>();

  public PoolMetrics(MeterRegistry registry) {
    this.registry = registry;
    gauge(
        "state",
        "1 for the pool's current state, else 0",
        pool ->
            Stream.of(PoolInfo.State.values())
                .map(state -> Row.of(tag(state), state == pool.state() ? 1 : 0)));
    registerPoolGauge(
        "tolerance", "how many more disks may fail without loss", PoolInfo::tolerance);
    registerPoolGauge("lost.files", "files with too few shards", pool -> pool.repair().lostFiles());
    registerPoolGauge(
        "repair.queued.files", "files that wait for repair", pool -> pool.repair().queuedFiles());
    registerPoolGauge(
        "repair.queued.bytes",
        "size of the files that wait for repair",
        pool -> pool.repair().queuedBytes());
    registerPoolGauge(
        "repair.waiting.files",
        "files whose missing shards have no disk to go to",
        pool -> pool.repair().waitingFiles());
    registerPoolGauge(
        "repair.time.left.seconds",
        "time until the repair is complete; NaN if unknown",
        pool -> pool.repair().secondsLeft().map(Long::doubleValue).orElse(Double.NaN));
    gauge(
        "disk.state",
        "1, with the disk's current state as a label",
        pool ->
            pool.disks().stream()
                .map(disk -> Row.of(tag(disk.state()).and("disk", disk.path()), 1)));
    registerDiskGauge("used.bytes", "used space on the disk", PoolInfo.Disk::usedBytes);
    registerDiskGauge(
        "size.bytes", "size of the disk; 0 if it cannot be reached", PoolInfo.Disk::totalBytes);
    registerDiskGauge(
        "errors", "I/O and checksum errors since the disk was added", PoolInfo.Disk::errors);
  }

  /** Call this every few seconds. */
  public void update(PoolInfo pool) {
    gauges.forEach((gauge, rows) -> gauge.register(rows.apply(pool).toList(), true));
  }

  private void registerPoolGauge(
      String name, String description, ToDoubleFunction<PoolInfo> value) {
    gauge(name, description, pool -> Stream.of(Row.of(Tags.empty(), value.applyAsDouble(pool))));
  }

  private void registerDiskGauge(
      String name, String description, ToDoubleFunction<PoolInfo.Disk> value) {
    gauge(
        "disk." + name,
        description,
        pool ->
            pool.disks().stream()
                .map(disk -> Row.of(Tags.of("disk", disk.path()), value.applyAsDouble(disk))));
  }

  private void gauge(String name, String description, Function<PoolInfo, Stream<Row<?>>> rows) {
    gauges.put(
        MultiGauge.builder("backstay.pool." + name).description(description).register(registry),
        rows);
  }

  private static Tags tag(Enum<?> state) {
    return Tags.of("state", state.name().toLowerCase(Locale.ROOT));
  }
}
