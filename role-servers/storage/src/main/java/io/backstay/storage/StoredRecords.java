package io.backstay.storage;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Shipping;
import io.backstay.model.Signed;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record of a volume, as stored on this storage server (rule M3).
 *
 * @param taken receives each new record once it is durable
 */
record StoredRecords(
    String volume,
    VolumeStore<StorageVolume> store,
    RoleParts parts,
    Consumer<ProtectionRecord> taken) {
  private static final Logger LOG = LoggerFactory.getLogger(StoredRecords.class);

  Optional<Signed> signed() {
    return store.get(volume).signed();
  }

  Optional<ProtectionRecord> record() {
    return store.get(volume).record();
  }

  /** Whether this server sends its log to the archives. If not, it is a standby (rule R8). */
  boolean sendsLog() {
    return record().filter(record -> record.sendsLog(parts.config().name())).isPresent();
  }

  /**
   * Adopts a newer record from the catalog. The run that wrote the record may have finished without
   * notifying this server: another storage server may now be the target (rule R8), or another
   * archive may receive the log (rule R5). Changes of size or device are left to the run (rule L9).
   */
  void takeNewer(CatalogView view) throws IOException {
    ProtectionRecord newest = view.volumes().get(volume);
    boolean isNewer =
        newest != null
            && record()
                .filter(known -> known.version() < newest.version())
                .filter(known -> known.sizeBytes() == newest.sizeBytes())
                .filter(known -> hasSameDevice(known, newest))
                .isPresent();
    if (!isNewer) return;
    try {
      take(view.signed().get(volume));
    } catch (RefusedException e) {
      LOG.debug("volume {}: {}", volume, e.getMessage());
    }
  }

  private boolean hasSameDevice(ProtectionRecord known, ProtectionRecord newest) {
    String self = parts.config().name();
    return !newest.storages().contains(self)
        || known.at(self).device().equals(newest.at(self).device());
  }

  /** If the volume has standbys, asks the catalog whether the target has changed. */
  void refresh() throws InterruptedException {
    if (!store.get(volume).hasStandbys()) return;
    try {
      takeNewer(parts.servers().catalog());
    } catch (IOException e) {
      LOG.debug("volume {}: cannot query the catalog: {}", volume, e.getMessage());
    }
  }

  void take(Signed newer) throws RefusedException, IOException {
    ProtectionRecord record = parts.records().check(newer);
    if (!record.volume().equals(volume))
      throw new IOException(
          "received a record for %s instead of %s".formatted(record.volume(), volume));
    if (record().filter(one -> one.isSucceededBy(record)).isPresent())
      throw new RefusedException(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  "this storage server has an earlier volume with the same name")
              .attempted("send the log of " + volume)
              .found(
                  "the volume was cleared while this server was offline, or the server was"
                      + " restored to an older state")
              .next(
                  "restore a newer copy of the storage server's directory, or delete the volume"));
    store
        .update(volume, before -> before.under(newer, record, parts.config().name()))
        .record()
        .ifPresent(taken);
    LOG.info("volume {}: now using version {} of its record", volume, record.version());
  }

  Shipping shipping() {
    return record().flatMap(ProtectionRecord::shipping).orElse(Shipping.NONE);
  }
}
