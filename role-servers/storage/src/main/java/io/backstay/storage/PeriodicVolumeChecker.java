package io.backstay.storage;

import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.ServerContext;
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
final class PeriodicVolumeChecker {
  private static final Logger LOG = LoggerFactory.getLogger(PeriodicVolumeChecker.class);
  private static final Duration INTERVAL = Duration.ofSeconds(10);

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;
  private final LoggedVolumeService logged;
  private final DataFilePurger purger;
  private final PeriodicTask task;

  PeriodicVolumeChecker(
      ServerContext context,
      VolumeMetadataStore<StorageVolumeMetadata> store,
      LoggedVolumeService logged) {
    this.context = context;
    this.store = store;
    this.logged = logged;
    this.purger = new DataFilePurger(context, store);
    this.task = new PeriodicTask(context.env(), "check the volumes", INTERVAL, this::check);
  }

  void start() {
    task.start();
  }

  void stop() throws InterruptedException {
    task.stopAndWait();
  }

  private void check() throws InterruptedException {
    purger.purge(); // do this first, because a volume may be waiting for the space
    for (StorageVolumeMetadata volume : store.all())
      if (volume.state().isServed()) logged.reopenFailed(volume.volume());
    refreshRecords();
  }

  private void refreshRecords() throws InterruptedException {
    List<StorageVolumeMetadata> all =
        store.all().stream().filter(StorageVolumeMetadata::isLogged).toList();
    if (all.isEmpty()) return;
    try {
      CatalogView view = context.servers().fetchCatalog();
      for (StorageVolumeMetadata volume : all)
        logged.recordStore(volume.volume()).updateFromCatalog(view);
    } catch (IOException e) {
      LOG.debug("cannot query the catalog for newer records: {}", e.getMessage());
    }
  }
}
