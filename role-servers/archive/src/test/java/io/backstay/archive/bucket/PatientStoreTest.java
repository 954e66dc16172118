package io.backstay.archive.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.bucket.Bucket;
import io.backstay.bucket.BucketException;
import io.backstay.bucket.MemoryStore;
import io.backstay.bucket.ObjectRef;
import io.backstay.bucket.ObjectStore;
import io.backstay.bucket.PatientStore;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PatientStoreTest {
  private static final byte[] CONTENT = {1, 2, 3};

  private final SkippingTime time = new SkippingTime(1);
  private final MemoryStore store = new MemoryStore(time::now);
  private final ObjectStore patient = new PatientStore(store, time);
  private ObjectRef object;
  private int requests;

  @BeforeEach
  void putObject() throws IOException {
    object =
        store.put(
            "kits/0123456789abcdef/0123456789abcdef", ByteBuffer.wrap(CONTENT), Optional.empty());
  }

  private void failNext(int count, RefusalCode code) {
    requests = 0;
    store.faults =
        (_, _) -> {
          if (++requests <= count) throw new BucketException(Refusal.of(code, "a fault"));
        };
  }

  @Test
  void readsOutlastThrottlingAndAShortOutage() throws IOException {
    failNext(5, RefusalCode.BUSY);
    assertThat(Bucket.originals(patient, Bucket.KITS)).hasSize(1);

    failNext(5, RefusalCode.UNREACHABLE);
    assertThat(Bucket.download(patient, object)).isEqualTo(CONTENT);

    failNext(100, RefusalCode.UNREACHABLE);
    assertThatThrownBy(() -> Bucket.download(patient, object)).hasMessage("a fault");
  }

  @Test
  void aWrongAddressOrWrongKeysFailAtOnce() throws IOException {
    failNext(1, RefusalCode.UNREACHABLE);
    assertThatThrownBy(() -> Bucket.download(patient, object)).hasMessage("a fault");

    assertThat(Bucket.download(patient, object)).isEqualTo(CONTENT);
    failNext(1, RefusalCode.NOT_AUTHORISED);
    assertThatThrownBy(() -> Bucket.download(patient, object)).hasMessage("a fault");
  }
}
