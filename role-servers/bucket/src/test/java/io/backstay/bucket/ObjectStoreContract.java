package io.backstay.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.platform.Env;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** What every {@link ObjectStore} must do. */
abstract class ObjectStoreContract {
  static final String UPLOAD = "pieces/" + "0123456789abcdef/".repeat(3);

  /** A new, empty store. */
  abstract ObjectStore open() throws Exception;

  static ObjectRef put(ObjectStore store, String name, String text) throws IOException {
    return store.put(name, UTF_8.encode(text), Optional.empty());
  }

  static String text(ObjectStore store, ObjectRef object) throws IOException {
    return new String(EncryptedBucket.downloadRaw(store, object), UTF_8);
  }

  static List<ObjectRef> listed(ObjectStore store, String prefix) throws IOException {
    List<ObjectRef> all = new ArrayList<>();
    store.list(prefix, entry -> all.add(entry.object()));
    return all;
  }

  static void assertDamage(ThrowingCallable request, String how) {
    assertThatThrownBy(request)
        .isInstanceOfSatisfying(
            BucketException.class, e -> assertThat(e.isDamage()).as(e.getMessage()).isTrue())
        .hasMessageContaining(how);
  }

  @Test
  void anObjectIsListedAndReturnedAsItWasStored() throws Exception {
    ObjectStore store = open();
    byte[] content = new byte[(3 << 20) + 1];
    new Random(1).nextBytes(content);
    ObjectRef large = store.put("pieces/a/b/c/1", ByteBuffer.wrap(content), Optional.empty());
    ObjectRef other = put(store, "pieces/a/bb/c/2", "other");
    assertThat(EncryptedBucket.downloadRaw(store, large)).isEqualTo(content);
    assertThat(listed(store, "pieces/a/b/")).containsExactly(large);
    assertThat(listed(store, "pieces/a/b")).containsExactlyInAnyOrder(large, other);
    assertThat(listed(store, "records/")).isEmpty();
  }

  @Test
  void aDeletedObjectIsMissingAndLeavesNoMarker() throws Exception {
    ObjectStore store = open();
    ObjectRef object = put(store, "pieces/a/b/c/1", "text");
    store.requireExists(object);
    assertThat(store.delete(object)).isTrue();
    assertThat(store.delete(object)).as("a repeated deletion").isTrue();
    assertThat(listed(store, "")).isEmpty();
    assertDamage(() -> store.requireExists(object), "is missing");
    assertDamage(() -> text(store, object), "is missing");
  }

  @Test
  void anObjectIsFoundByItsNameAfterTheBucketWasCopied() throws Exception {
    ObjectStore store = open();
    ObjectRef stored = put(store, UPLOAD + "1", "text");
    ObjectRef original = new ObjectRef(stored.name(), "3HL4kqtJlcpXroDTDmJ.rmSpXd3dIbrHY", 4);
    assertThat(text(store, original)).isEqualTo("text");
    assertThat(store.requireExists(original)).isEqualTo(stored);
  }

  @Test
  void anObjectOfAnotherSizeIsDamaged() throws Exception {
    ObjectStore store = open();
    ObjectRef stored = put(store, "kits/a/1", "text");
    ObjectRef longer = new ObjectRef(stored.name(), stored.version(), 5);
    assertDamage(() -> text(store, longer), "has 4 bytes instead of 5");
    assertDamage(() -> store.requireExists(longer), "has 4 bytes instead of 5");
  }

  @Test
  void aBucketIsMarkedForOneKeyOnly() throws Exception {
    ObjectStore store = open();
    EncryptedBucket first =
        new EncryptedBucket(
            store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());
    EncryptedBucket second =
        new EncryptedBucket(
            store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system());
    assertThatThrownBy(first::requireMediumId)
        .hasMessageContaining("does not contain this group's copy");
    new BucketCapabilityProbe(first).probeAndWriteMarker(Duration.ZERO);
    new BucketCapabilityProbe(first).probeAndWriteMarker(Duration.ZERO);
    first.requireMediumId();
    assertThatThrownBy(() -> new BucketCapabilityProbe(second).probeAndWriteMarker(Duration.ZERO))
        .hasMessageContaining("another key");
    assertThat(listed(store, "")).hasSize(1);
  }

  @Test
  void aListingAndADeletionContinueBeyondOnePage() throws Exception {
    ObjectStore store = open();
    List<Integer> numbers = IntStream.range(0, ObjectStore.PAGE_ENTRIES + 3).boxed().toList();
    ParallelRunner.forEach(
        Env.system(), numbers, number -> put(store, UPLOAD + "%016x".formatted(number), "x"));
    assertThat(listed(store, "pieces/")).hasSameSizeAs(numbers).doesNotHaveDuplicates();
    ObjectRef foreign = put(store, "pieces/notes.txt", "x");
    assertThat(
            new EncryptedBucket(
                    store, new BucketEncryptionKey(BucketEncryptionKey.generate()), Env.system())
                .tryDeleteAllVersions("pieces/"))
        .isTrue();
    assertThat(listed(store, "")).as("an object that is not ours").containsExactly(foreign);
  }
}
