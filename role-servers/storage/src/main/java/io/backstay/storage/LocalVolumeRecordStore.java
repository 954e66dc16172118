package io.backstay.storage;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ShippingSettings;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The record of a volume, as stored on this storage server. */
final class LocalVolumeRecordStore {
  private static final Logger LOG = LoggerFactory.getLogger(LocalVolumeRecordStore.class);

  private final String volume;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final ServerContext context;
  private final Consumer<VolumeRecord> listener;

  /**
   * @param listener receives each new record once it is durable
   */
  LocalVolumeRecordStore(
      String volume,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      ServerContext context,
      Consumer<VolumeRecord> listener) {
    this.volume = volume;
    this.store = store;
    this.context = context;
    this.listener = listener;
  }

  Optional<SignedContent> signed() {
    return store.get(volume).signed();
  }

  Optional<VolumeRecord> record() {
    return store.get(volume).record();
  }

  /** Whether this server sends its log to the archives. If not, it is a standby. */
  boolean sendsLog() {
    return record().filter(record -> record.isLogSentBy(context.config().name())).isPresent();
  }

  /**
   * Adopts a newer record from the catalog. The run that wrote the record may have finished without
   * notifying this server: another storage server may now be the target, or another archive may
   * receive the log. Changes of size or device are left to the run.
   */
  void updateFromCatalog(CatalogView view) throws IOException {
    VolumeRecord newest = view.volumes().get(volume);
    boolean isNewer =
        newest != null
            && record()
                .filter(known -> known.version() < newest.version())
                .filter(known -> known.sizeBytes() == newest.sizeBytes())
                .filter(known -> hasSameDevice(known, newest))
                .isPresent();
    if (!isNewer) return;
    try {
      update(view.signed().get(volume));
    } catch (BackstayException e) {
      LOG.debug("volume {}: {}", volume, e.getMessage());
    }
  }

  private boolean hasSameDevice(VolumeRecord known, VolumeRecord newest) {
    String self = context.config().name();
    return !newest.storages().contains(self)
        || known
            .withDevicesOfStorage(self)
            .device()
            .equals(newest.withDevicesOfStorage(self).device());
  }

  /** If the volume has standbys, asks the catalog whether the target has changed. */
  void refresh() throws InterruptedException {
    if (!store.get(volume).hasStandbys()) return;
    try {
      updateFromCatalog(context.servers().fetchCatalog());
    } catch (IOException e) {
      LOG.debug("volume {}: cannot query the catalog: {}", volume, e.getMessage());
    }
  }

  void update(SignedContent newer) throws BackstayException, IOException {
    VolumeRecord record = context.recordVerifier().verify(newer);
    if (!record.volume().equals(volume))
      throw new IOException(
          "received a record for %s instead of %s".formatted(record.volume(), volume));
    if (record().filter(volume -> volume.isNameReusedBy(record)).isPresent())
      throw ErrorCode.WRONG_STATE
          .exception("this storage server has an earlier volume with the same name")
          .attempted("send the log of " + volume)
          .found(
              "the volume was deleted while this server was offline, or the server was"
                  + " restored to an older state")
          .next("restore a newer copy of the storage server's directory, or delete the volume");
    store
        .update(volume, before -> before.withRecordIfNewer(newer, record, context.config().name()))
        .record()
        .ifPresent(listener);
    LOG.info("volume {}: now using version {} of its record", volume, record.version());
  }

  ShippingSettings shippingSettings() {
    return record().flatMap(VolumeRecord::shipping).orElse(ShippingSettings.NONE);
  }
}
