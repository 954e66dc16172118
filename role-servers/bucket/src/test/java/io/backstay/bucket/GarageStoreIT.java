package io.backstay.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BucketCredentials;
import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real store that has no versions, and accepts locks without enforcing them (rule Q8). */
@Tag("s3")
class GarageStoreIT extends ObjectStoreContract {
  private static final AtomicInteger BUCKETS = new AtomicInteger();
  private static LocalS3Server live;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    live = LocalS3Server.startGarage(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    if (live != null) live.close();
  }

  @Override
  ObjectStore open() {
    return ObjectStore.open(
        live.createPlainBucket("bucket" + BUCKETS.incrementAndGet()),
        Optional.of(LocalS3Server.KEYS),
        Env.system());
  }

  @Test
  void itIsRefusedForLocks() throws IOException {
    EncryptedBucket bucket =
        new EncryptedBucket(
            open(), new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());
    assertThatThrownBy(
            () -> new BucketCapabilityProbe(bucket).probeAndWriteMarker(Duration.ofDays(30)))
        .hasMessageContaining("does not enforce locks");
    assertThat(listed(bucket.objectStore(), "")).isEmpty();
  }

  @Test
  void anErrorDoesNotRepeatTheAccessKey() {
    var unknown = new BucketCredentials("GKffffffffffffffffffffffff", "wrong", Optional.empty());
    assertThatThrownBy(() ->
            listed(ObjectStore.open(live.address("ready"), Optional.of(unknown), Env.system()), ""))
        .hasMessageContaining("rejects the credentials")
        .hasMessageNotContaining(unknown.accessKey());
  }
}
