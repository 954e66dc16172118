package io.backstay.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BucketAddress;
import io.backstay.model.BucketCredentials;
import io.backstay.platform.Env;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.ExpirationStatus;
import software.amazon.awssdk.services.s3.model.LifecycleRule;

/** A real store with versions and locks (rules Q5, Q8, Q9, Q11). */
@Tag("s3")
class SeaweedStoreIT extends ObjectStoreContract {
  private static final AtomicInteger BUCKETS = new AtomicInteger();
  private static LocalS3Server live;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    live = LocalS3Server.startSeaweed(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    if (live != null) live.close();
  }

  @Override
  ObjectStore open() {
    return at(live.createLockedBucket("bucket" + BUCKETS.incrementAndGet()));
  }

  private static ObjectStore at(BucketAddress address) {
    return ObjectStore.open(address, Optional.of(LocalS3Server.KEYS), Env.system());
  }

  private static EncryptedBucket bucket(ObjectStore store) {
    return new EncryptedBucket(
        store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());
  }

  @Test
  void locksAreProvenAndCanBeExtendedButNotShortened() throws Exception {
    ObjectStore store = open();
    new BucketCapabilityProbe(bucket(store)).probeAndWriteMarker(Duration.ofDays(30));
    Instant hour = Instant.now().plusSeconds(3600).truncatedTo(ChronoUnit.SECONDS);
    ObjectRef object = store.put("pieces/1", UTF_8.encode("text"), Optional.of(hour));
    store.lockVersionUntil(object, hour.plusSeconds(60));
    store.lockVersionUntil(object, hour.minusSeconds(60));
    assertThat(store.delete(object)).isFalse();
    assertThat(text(store, object)).isEqualTo("text");
  }

  @Test
  void aBucketWithoutObjectLockWorksButIsRefusedForLocks() throws Exception {
    ObjectStore store = at(live.createPlainBucket("plain"));
    EncryptedBucket bucket = bucket(store);
    assertThatThrownBy(
            () -> new BucketCapabilityProbe(bucket).probeAndWriteMarker(Duration.ofDays(30)))
        .hasMessageContaining("lock");
    new BucketCapabilityProbe(bucket).probeAndWriteMarker(Duration.ZERO);
    ObjectRef object = put(store, "pieces/1", "text");
    assertThat(listed(store, "pieces/")).containsExactly(object);
    assertThat(text(store, object)).isEqualTo("text");
    assertThat(store.delete(object)).isTrue();
    assertThat(listed(store, "pieces/")).isEmpty();
  }

  @Test
  void theOriginalIsFoundUnderNewerVersionsAndDeleteMarkers() throws Exception {
    ObjectStore store = at(live.createLockedBucket("hidden"));
    String name = "kits/0123456789abcdef/0123456789abcdef";
    ObjectRef original = put(store, name, "original");
    live.client()
        .putObject(
            builder -> builder.bucket("hidden").key("site/" + name),
            RequestBody.fromString("forged"));
    live.client().deleteObject(builder -> builder.bucket("hidden").key("site/" + name));
    assertThat(EncryptedBucket.listFirstVersions(store, "kits/"))
        .extracting(ObjectStore.Entry::object)
        .containsExactly(original);
    assertThat(text(store, original)).isEqualTo("original");
  }

  /** Otherwise, {@code --before} would hide old points whose locks were extended later. */
  @Test
  void extendingALockDoesNotChangeWhenAnObjectWasReceived() throws Exception {
    ObjectStore store = open();
    ObjectRef object = put(store, "kits/0123456789abcdef/0123456789abcdef", "text");
    Instant received = EncryptedBucket.listFirstVersions(store, "kits/").getFirst().received();
    while (!store.fetchServerTime().orElseThrow().isAfter(received.plusSeconds(1)))
      Thread.onSpinWait();
    store.lockVersionUntil(object, received.plusSeconds(3600));
    assertThat(EncryptedBucket.listFirstVersions(store, "kits/").getFirst().received())
        .isEqualTo(received);
  }

  @Test
  void wrongCredentialsAndAMissingBucketAreNamed() {
    var wrong = new BucketCredentials(LocalS3Server.KEYS.accessKey(), "wrong", Optional.empty());
    assertThatThrownBy(() ->
            listed(ObjectStore.open(live.address("ready"), Optional.of(wrong), Env.system()), ""))
        .hasMessageContaining("rejects the credentials");
    assertThatThrownBy(() -> listed(at(live.address("absent")), ""))
        .hasMessageContaining("does not exist");
  }

  @Test
  void onlyLifecycleRulesThatAffectThePrefixAreReported() throws Exception {
    ObjectStore store = at(live.createPlainBucket("rules"));
    assertThat(store.findHarmfulLifecycleRules()).contains(List.of());
    Function<String, LifecycleRule> expiring =
        prefix ->
            LifecycleRule.builder()
                .id(prefix)
                .status(ExpirationStatus.ENABLED)
                .filter(builder -> builder.prefix(prefix + "/"))
                .expiration(builder -> builder.days(30))
                .build();
    live.client()
        .putBucketLifecycleConfiguration(builder ->
            builder
                .bucket("rules")
                .lifecycleConfiguration(
                    all -> all.rules(expiring.apply("site"), expiring.apply("logs"))));
    assertThat(store.findHarmfulLifecycleRules()).contains(List.of("site"));
  }
}
