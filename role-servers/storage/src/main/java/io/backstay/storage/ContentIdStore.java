package io.backstay.storage;

import io.backstay.metadata.MirroredFile;
import io.backstay.nbd.ContentId;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.Optional;

/**
 * Stores each volume's {@link ContentId} on this server. The file outlives its volume, so that the
 * clients of a deleted volume cannot resume on a new one with the same name.
 */
final class ContentIdStore {
  private static final String FILE = "content-id";

  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final Env env;

  ContentIdStore(VolumeMetadataStore<StorageVolumeMetadata> store, Env env) {
    this.store = store;
    this.env = env;
  }

  /** The volume's id. Creates one when the volume is first served. */
  ContentId loadOrCreate(String volume) throws IOException {
    Optional<ContentId> stored = file(volume).load();
    return stored.isPresent() ? stored.get() : create(volume, Optional.empty());
  }

  /** Whether this server has ever served a volume with this name. */
  boolean exists(String volume) throws IOException {
    return file(volume).load().isPresent();
  }

  /**
   * Gives the volume a new id, durably. Call this before the content changes, while the volume is
   * not served.
   *
   * @param cause for refused clients, such as "an in-place restore"
   */
  void renew(String volume, String cause) throws IOException {
    create(volume, Optional.of(cause + " at " + env.now().truncatedTo(ChronoUnit.SECONDS)));
  }

  private ContentId create(String volume, Optional<String> lastChange) throws IOException {
    ContentId id = ContentId.random(env.random(), lastChange);
    file(volume).writeDurably(id);
    return id;
  }

  private MirroredFile<ContentId> file(String volume) throws IOException {
    return new MirroredFile<>(store.ensureVolumeDirectory(volume), FILE, ContentId.class);
  }
}
