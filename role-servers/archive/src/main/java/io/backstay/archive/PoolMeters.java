package io.backstay.archive;

import io.backstay.wire.PoolFacts;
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
public final class PoolMeters {
  private final MeterRegistry registry;
  private final Map<MultiGauge, Function<PoolFacts, Stream<Row<?>>>> gauges = new LinkedHashMap<>();

  public PoolMeters(MeterRegistry registry) {
    this.registry = registry;
    gauge(
        "state",
        "1 for the pool's current state, else 0",
        pool ->
            Stream.of(PoolFacts.State.values())
                .map(state -> Row.of(tag(state), state == pool.state() ? 1 : 0)));
    ofPool("tolerance", "how many more disks may fail without loss", PoolFacts::tolerance);
    ofPool("lost.files", "files with too few shards", pool -> pool.repair().lostFiles());
    ofPool(
        "repair.queued.files", "files that wait for repair", pool -> pool.repair().queuedFiles());
    ofPool(
        "repair.queued.bytes",
        "size of the files that wait for repair",
        pool -> pool.repair().queuedBytes());
    ofPool(
        "repair.waiting.files",
        "files whose missing shards have no disk to go to",
        pool -> pool.repair().waitingFiles());
    ofPool(
        "repair.time.left.seconds",
        "time until the repair is complete; NaN if unknown",
        pool -> pool.repair().secondsLeft().map(Long::doubleValue).orElse(Double.NaN));
    gauge(
        "disk.state",
        "1, with the disk's current state as a label",
        pool ->
            pool.disks().stream()
                .map(disk -> Row.of(tag(disk.state()).and("disk", disk.path()), 1)));
    ofDisk("used.bytes", "used space on the disk", PoolFacts.Disk::usedBytes);
    ofDisk("size.bytes", "size of the disk; 0 if it cannot be reached", PoolFacts.Disk::totalBytes);
    ofDisk("errors", "I/O and checksum errors since the disk was added", PoolFacts.Disk::errors);
  }

  /** Call this every few seconds. */
  public void show(PoolFacts pool) {
    gauges.forEach((gauge, rows) -> gauge.register(rows.apply(pool).toList(), true));
  }

  private void ofPool(String name, String description, ToDoubleFunction<PoolFacts> value) {
    gauge(name, description, pool -> Stream.of(Row.of(Tags.empty(), value.applyAsDouble(pool))));
  }

  private void ofDisk(String name, String description, ToDoubleFunction<PoolFacts.Disk> value) {
    gauge(
        "disk." + name,
        description,
        pool ->
            pool.disks().stream()
                .map(disk -> Row.of(Tags.of("disk", disk.path()), value.applyAsDouble(disk))));
  }

  private void gauge(String name, String description, Function<PoolFacts, Stream<Row<?>>> rows) {
    gauges.put(
        MultiGauge.builder("backstay.pool." + name).description(description).register(registry),
        rows);
  }

  private static Tags tag(Enum<?> state) {
    return Tags.of("state", state.name().toLowerCase(Locale.ROOT));
  }
}
