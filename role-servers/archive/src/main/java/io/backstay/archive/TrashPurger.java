package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.retention.VolumeTrash;
import io.backstay.model.BackstayException;
import io.backstay.model.Work;
import io.backstay.operation.OperationExecutor;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.PeriodicTask;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the volumes and points that an operator deleted 7 days ago. Points are removed by an
 * ordinary {@link Work.Retain}, so removal never overlaps other changes to the volume. No schedule
 * is needed.
 */
final class TrashPurger {
  private static final Logger LOG = LoggerFactory.getLogger(TrashPurger.class);

  private static final Duration POLL_INTERVAL = Duration.ofMinutes(1);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final VolumeTrash volumes;
  private final OperationExecutor<ArchiveVolumeMetadata> operations;
  private final PeriodicTask task;

  TrashPurger(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      VolumeTrash volumes,
      OperationExecutor<ArchiveVolumeMetadata> operations) {
    this.context = context;
    this.store = store;
    this.volumes = volumes;
    this.operations = operations;
    this.task =
        new PeriodicTask(context.env(), "purge deleted data", POLL_INTERVAL, this::purge)
            .withoutHangDetection();
  }

  void start() {
    task.start();
  }

  void stop() {
    task.stop();
  }

  private void purge() throws InterruptedException {
    // Ask the catalog first: a volume may have been undeleted while this archive was offline.
    Optional<CatalogView> view = catalog();
    if (view.isEmpty()) return;
    volumes.purgeExpiredOrIfDiskFull(view.get());
    for (ArchiveVolumeMetadata volume : store.all())
      if (isDue(volume)) startRetention(volume.volume());
  }

  private Optional<CatalogView> catalog() throws InterruptedException {
    try {
      return Optional.of(context.servers().fetchCatalog()).filter(view -> !view.isCopy());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private boolean isDue(ArchiveVolumeMetadata volume) {
    return !volume.isDeleted()
        && volume.deletedPoints().values().stream()
            .anyMatch(deletion -> context.holdClock().isExpired(deletion.until()));
  }

  private void startRetention(String volume) throws InterruptedException {
    String operation = "deleted-points-%d/retain".formatted(context.env().now().toEpochMilli());
    try {
      operations.startOrAttachOperation(
          new Command.StartOperation(operation, volume, 0, new Work.Retain()));
    } catch (BackstayException | IOException e) {
      LOG.info("{}: deleted points will be purged later: {}", volume, e.getMessage());
    }
  }
}
