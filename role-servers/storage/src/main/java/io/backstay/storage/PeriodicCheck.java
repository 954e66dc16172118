package io.backstay.storage;

import io.backstay.seam.PeriodicTask;
import io.backstay.server.RoleParts;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks every few seconds whether a failed device has recovered, whether the catalog has a newer
 * record of a volume, and whether deleted data must be purged to free space.
 */
final class PeriodicCheck {
  private static final Logger LOG = LoggerFactory.getLogger(PeriodicCheck.class);
  private static final Duration EVERY = Duration.ofSeconds(10);

  private final RoleParts parts;
  private final VolumeStore<StorageVolume> store;
  private final LoggedVolumes logged;
  private final ClearedFiles deleted;
  private final PeriodicTask task;

  PeriodicCheck(RoleParts parts, VolumeStore<StorageVolume> store, LoggedVolumes logged) {
    this.parts = parts;
    this.store = store;
    this.logged = logged;
    this.deleted = new ClearedFiles(parts, store);
    this.task = new PeriodicTask(parts.time(), "check the volumes", EVERY, this::check);
  }

  void begin() {
    task.start();
  }

  void end() throws InterruptedException {
    task.stopAndWait();
  }

  private void check() throws InterruptedException {
    deleted.deleteInTime(); // do this first, because a volume may be waiting for the space
    for (StorageVolume volume : store.all())
      if (volume.state().isServed()) logged.heal(volume.volume());
    learnRecords();
  }

  private void learnRecords() throws InterruptedException {
    List<StorageVolume> all = store.all().stream().filter(StorageVolume::isLogged).toList();
    if (all.isEmpty()) return;
    try {
      CatalogView view = parts.servers().catalog();
      for (StorageVolume one : all) logged.records(one.volume()).takeNewer(view);
    } catch (IOException e) {
      LOG.debug("cannot query the catalog for newer records: {}", e.getMessage());
    }
  }
}
