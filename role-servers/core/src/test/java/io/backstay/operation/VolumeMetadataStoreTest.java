package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class VolumeMetadataStoreTest {
  private final MemoryDisk disk = new MemoryDisk();

  /** The metadata of a volume. */
  record SampleMetadata(String volume, long bytes, OperationLedger ledger)
      implements VolumeMetadata<SampleMetadata> {
    private enum State {
      ONLY
    }

    @Override
    public State state() {
      return State.ONLY;
    }

    @Override
    public Optional<SignedContent> signed() {
      return Optional.empty();
    }

    @Override
    public Optional<VolumeRecord> record() {
      return Optional.empty();
    }

    @Override
    public SampleMetadata withLedger(OperationLedger newLedger) {
      return new SampleMetadata(volume, bytes, newLedger);
    }

    SampleMetadata withBytes(long newBytes) {
      return new SampleMetadata(volume, newBytes, ledger);
    }
  }

  private VolumeMetadataStore<SampleMetadata> loaded() throws IOException {
    VolumeMetadataStore<SampleMetadata> store =
        new VolumeMetadataStore<>(
            disk.directory("/server"),
            SampleMetadata.class,
            name -> new SampleMetadata(name, 0, OperationLedger.EMPTY));
    store.loadAll();
    return store;
  }

  /**
   * Regression test: an image resumed from its known progress and zeroed the rest. After a crash, a
   * later progress record reappeared although its write had failed, so the zeroed part became part
   * of a point.
   */
  @Test
  void aFailedChangeDoesNotReappearAfterItsVolumeIsSettled() throws Exception {
    VolumeMetadataStore<SampleMetadata> store = loaded();
    store.update("vol0", before -> before.withBytes(2));
    disk.failNextFlush("/server/volumes/vol0");
    assertThatThrownBy(() -> store.update("vol0", before -> before.withBytes(3)))
        .isInstanceOf(IOException.class);
    assertThat(store.get("vol0").bytes()).isEqualTo(2);
    assertThat(store.ensureDurableAndGet("vol0").bytes()).isEqualTo(2);
    assertThat(loaded().get("vol0").bytes()).isEqualTo(2);
  }
}
