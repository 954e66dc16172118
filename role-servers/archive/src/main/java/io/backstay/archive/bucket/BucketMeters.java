package io.backstay.archive.bucket;

import io.backstay.wire.BucketFacts;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** The metrics of an archive's buckets. */
public final class BucketMeters {
  private final Buckets buckets;
  private final MultiGauge failing;
  private final MultiGauge checked;
  private final MultiGauge stored;
  private final MultiGauge requests;
  private final MultiGauge downloaded;
  private final MultiGauge newest;
  private final MultiGauge damaged;

  public BucketMeters(Buckets buckets, MeterRegistry registry) {
    this.buckets = buckets;
    this.failing =
        gauge(
            registry,
            "backstay.bucket.failing",
            null,
            "1 if the last check or a volume's last upload failed");
    this.checked =
        gauge(
            registry, "backstay.bucket.check.time", "seconds", "time of the last successful check");
    this.stored =
        gauge(registry, "backstay.bucket.stored", "bytes", "size of all objects at the last check");
    this.requests =
        gauge(
            registry,
            "backstay.bucket.month.requests",
            null,
            "this archive's requests in the current month");
    this.downloaded =
        gauge(
            registry,
            "backstay.bucket.month.downloaded",
            "bytes",
            "this archive's downloads in the current month");
    this.newest =
        gauge(
            registry,
            "backstay.bucket.newest.point.time",
            "seconds",
            "time of the volume's newest restorable point in the bucket");
    this.damaged =
        gauge(
            registry,
            "backstay.bucket.damaged.points",
            null,
            "kept points of the volume that cannot be restored from the bucket");
  }

  private static MultiGauge gauge(
      MeterRegistry registry, String name, String unit, String description) {
    return MultiGauge.builder(name).baseUnit(unit).description(description).register(registry);
  }

  public void refresh() {
    List<BucketFacts> all = buckets.facts(_ -> true);
    show(
        failing,
        all,
        one ->
            Optional.of(
                one.trouble().isPresent()
                        || one.copies().stream().anyMatch(copy -> copy.trouble().isPresent())
                    ? 1
                    : 0));
    show(checked, all, one -> one.check().map(check -> check.time().getEpochSecond()));
    show(stored, all, one -> one.check().map(BucketFacts.Check::totalBytes));
    show(requests, all, one -> Optional.of(one.usage().writes() + one.usage().reads()));
    show(downloaded, all, one -> Optional.of(one.usage().downloadedBytes()));
    showCopies(newest, all, copy -> copy.newest().map(point -> point.time().getEpochSecond()));
    showCopies(
        damaged, all, copy -> Optional.of(copy.damage().map(BucketFacts.Damage::points).orElse(0)));
  }

  private static void show(
      MultiGauge gauge,
      List<BucketFacts> all,
      Function<BucketFacts, Optional<? extends Number>> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (BucketFacts bucket : all)
      value
          .apply(bucket)
          .ifPresent(
              number -> rows.add(MultiGauge.Row.of(Tags.of("bucket", bucket.name()), number)));
    gauge.register(rows, true);
  }

  private static void showCopies(
      MultiGauge gauge,
      List<BucketFacts> all,
      Function<BucketFacts.Copy, Optional<? extends Number>> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (BucketFacts bucket : all)
      for (BucketFacts.Copy copy : bucket.copies())
        value
            .apply(copy)
            .ifPresent(number ->
                rows.add(
                    MultiGauge.Row.of(
                        Tags.of("bucket", bucket.name(), "volume", copy.volume()), number)));
    gauge.register(rows, true);
  }
}
