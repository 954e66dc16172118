package io.backstay.host.config;

import io.backstay.client.settings.Settings;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.model.BucketAddress;
import io.backstay.model.BucketSettings;
import io.backstay.policy.Plan;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.List;

/**
 * The options of {@code bucket add}.
 *
 * @param url s3://BUCKET/PREFIX, or the absolute path of a directory
 * @param endpoint URL of the S3 service; AWS by default
 * @param lock how long retained points cannot be deleted, such as 30d, or "off"
 * @param servers the archives that use the bucket; all by default
 * @param credentialsFile contains the lines aws_access_key_id = ... and aws_secret_access_key = ...
 * @param caFile contains the PEM certificate of a private authority
 */
@RecordBuilder
public record BucketSpec(
    String url,
    String endpoint,
    String region,
    String lock,
    List<String> servers,
    String credentialsFile,
    String caFile) {
  private static final String OFF = "off";

  public BucketSpec {
    if (url != null) url = BucketAddress.withDefaultEndpoint(url).url();
    if (lock != null) lock = formatLock(BucketAdmin.parseLock(lock));
    if (servers != null && servers.isEmpty())
      throw new IllegalArgumentException("specify at least one archive");
    servers = Settings.sorted(servers);
    credentialsFile = Settings.absolutePath(credentialsFile);
    caFile = Settings.absolutePath(caFile);
  }

  static BucketSpec of(BucketSettings settings) {
    BucketAddress address = settings.address();
    return BucketSpecBuilder.builder(ofLock(settings.lock()))
        .url(address.url())
        .endpoint(address.endpoint().orElse(null))
        .region(address.region().orElse(null))
        .servers(settings.archives().isEmpty() ? null : settings.archives())
        .build();
  }

  static BucketSpec ofLock(Duration lock) {
    return BucketSpecBuilder.builder().lock(formatLock(lock)).build();
  }

  private static String formatLock(Duration lock) {
    return lock.isZero() ? OFF : Plan.formatDuration(lock);
  }
}
