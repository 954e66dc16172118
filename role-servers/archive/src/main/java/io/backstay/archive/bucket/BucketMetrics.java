package io.backstay.archive.bucket;

import io.backstay.wire.BucketInfo;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** The metrics of an archive's buckets. */
public final class BucketMetrics {
  private final BucketRegistry buckets;
  private final MultiGauge failing;
  private final MultiGauge checked;
  private final MultiGauge stored;
  private final MultiGauge requests;
  private final MultiGauge downloaded;
  private final MultiGauge newest;
  private final MultiGauge damaged;

  public BucketMetrics(BucketRegistry buckets, MeterRegistry registry) {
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
    List<BucketInfo> all = buckets.bucketInfos(_ -> true);
    update(
        failing,
        all,
        bucket ->
            Optional.of(
                bucket.error().isPresent()
                        || bucket.copies().stream().anyMatch(copy -> copy.error().isPresent())
                    ? 1
                    : 0));
    update(checked, all, bucket -> bucket.check().map(check -> check.time().getEpochSecond()));
    update(stored, all, bucket -> bucket.check().map(BucketInfo.ContentCheckResult::totalBytes));
    update(requests, all, bucket -> Optional.of(bucket.usage().writes() + bucket.usage().reads()));
    update(downloaded, all, bucket -> Optional.of(bucket.usage().downloadedBytes()));
    updateCopies(newest, all, copy -> copy.newest().map(point -> point.time().getEpochSecond()));
    updateCopies(
        damaged, all, copy -> Optional.of(copy.damage().map(BucketInfo.Damage::points).orElse(0)));
  }

  private static void update(
      MultiGauge gauge,
      List<BucketInfo> all,
      Function<BucketInfo, Optional<? extends Number>> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (BucketInfo bucket : all)
      value
          .apply(bucket)
          .ifPresent(
              number -> rows.add(MultiGauge.Row.of(Tags.of("bucket", bucket.name()), number)));
    gauge.register(rows, true);
  }

  private static void updateCopies(
      MultiGauge gauge,
      List<BucketInfo> all,
      Function<BucketInfo.UploadedVolume, Optional<? extends Number>> value) {
    List<MultiGauge.Row<?>> rows = new ArrayList<>();
    for (BucketInfo bucket : all)
      for (BucketInfo.UploadedVolume copy : bucket.copies())
        value
            .apply(copy)
            .ifPresent(number ->
                rows.add(
                    MultiGauge.Row.of(
                        Tags.of("bucket", bucket.name(), "volume", copy.volume()), number)));
    gauge.register(rows, true);
  }
}
