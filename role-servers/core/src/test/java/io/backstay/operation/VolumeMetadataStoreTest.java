package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Directory;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class VolumeMetadataStoreTest {
  private final MemoryDisk disk = new MemoryDisk();

  /** How many more syncs, renames and deletions succeed before all of them fail. */
  private int changesUntilFailure = Integer.MAX_VALUE;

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

    @Override
    public Optional<SampleMetadata> withQuarantineName(String name) {
      return Optional.of(new SampleMetadata(name, bytes, ledger));
    }

    SampleMetadata withBytes(long newBytes) {
      return new SampleMetadata(volume, newBytes, ledger);
    }
  }

  private VolumeMetadataStore<SampleMetadata> loaded() throws IOException {
    VolumeMetadataStore<SampleMetadata> store =
        new VolumeMetadataStore<>(
            withFaults(disk.directory("/server")),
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

  /** The disk starts to fail at each step in turn, and stays broken until the rename returns. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void renamesOnAFailingDiskKeepFilesWithTheirMetadata(boolean losesPower) throws Exception {
    for (int step = 0; ; step++) {
      disk.directory("/server").delete("volumes");
      VolumeMetadataStore<SampleMetadata> store = loaded();
      store.update("vol0", before -> before.withBytes(7));
      store.ensureVolumeDirectory("vol0").writeAtomically("image", new byte[7]);

      changesUntilFailure = step;
      Throwable failure =
          catchThrowable(() ->
              store.unquarantine(
                  store.quarantine("vol0", "1", before -> before.withBytes(0)),
                  "vol0",
                  (old, current) -> current.withBytes(old.bytes())));
      changesUntilFailure = Integer.MAX_VALUE;

      if (losesPower) disk.powerLoss(new Random(step));
      else assertImageIsWithItsMetadata(store, step);
      assertImageIsWithItsMetadata(loaded(), step);
      if (failure == null) return;
      assertThat(failure).hasMessage("injected I/O error");
    }
  }

  private static void assertImageIsWithItsMetadata(
      VolumeMetadataStore<SampleMetadata> store, int step) throws IOException {
    assertThat(store.all())
        .as("step %d", step)
        .filteredOn(volume -> volume.bytes() == 7)
        .hasSize(1);
    for (SampleMetadata volume : store.all())
      assertThat(store.ensureVolumeDirectory(volume.volume()).exists("image"))
          .as("step %d: %s has the image", step, volume)
          .isEqualTo(volume.bytes() == 7);
  }

  private Directory withFaults(Directory directory) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (Set.of("sync", "rename", "delete").contains(method.getName())
              && changesUntilFailure-- <= 0) throw new IOException("injected I/O error");
          try {
            Object result = method.invoke(directory, arguments);
            return result instanceof Directory child ? withFaults(child) : result;
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return (Directory)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {Directory.class}, handler);
  }
}
