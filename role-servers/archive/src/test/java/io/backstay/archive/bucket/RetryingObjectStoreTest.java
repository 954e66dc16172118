package io.backstay.archive.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.bucket.BucketException;
import io.backstay.bucket.EncryptedBucket;
import io.backstay.bucket.MemoryObjectStore;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.RetryingObjectStore;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RetryingObjectStoreTest {
  private static final byte[] CONTENT = {1, 2, 3};

  private final TimeSkippingEnv time = new TimeSkippingEnv(1);
  private final MemoryObjectStore store = new MemoryObjectStore(time::now);
  private final ObjectStore retrying = new RetryingObjectStore(store, time);
  private ObjectRef object;
  private int requests;

  @BeforeEach
  void putObject() throws IOException {
    object =
        store.put(
            "kits/0123456789abcdef/0123456789abcdef", ByteBuffer.wrap(CONTENT), Optional.empty());
  }

  private void failNext(int count, ErrorCode code) {
    requests = 0;
    store.faults =
        (_, _) -> {
          if (++requests <= count) throw new BucketException(ErrorInfo.of(code, "a fault"));
        };
  }

  @Test
  void readsOutlastThrottlingAndAShortOutage() throws IOException {
    failNext(5, ErrorCode.BUSY);
    assertThat(EncryptedBucket.listFirstVersions(retrying, EncryptedBucket.KITS)).hasSize(1);

    failNext(5, ErrorCode.UNREACHABLE);
    assertThat(EncryptedBucket.downloadRaw(retrying, object)).isEqualTo(CONTENT);

    failNext(100, ErrorCode.UNREACHABLE);
    assertThatThrownBy(() -> EncryptedBucket.downloadRaw(retrying, object)).hasMessage("a fault");
  }

  @Test
  void aWrongAddressOrWrongKeysFailAtOnce() throws IOException {
    failNext(1, ErrorCode.UNREACHABLE);
    assertThatThrownBy(() -> EncryptedBucket.downloadRaw(retrying, object)).hasMessage("a fault");

    assertThat(EncryptedBucket.downloadRaw(retrying, object)).isEqualTo(CONTENT);
    failNext(1, ErrorCode.NOT_AUTHORISED);
    assertThatThrownBy(() -> EncryptedBucket.downloadRaw(retrying, object)).hasMessage("a fault");
  }
}
