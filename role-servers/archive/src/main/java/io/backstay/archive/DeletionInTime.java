package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.retention.DeletedVolumes;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.seam.PeriodicTask;
import io.backstay.server.RoleParts;
import io.backstay.volume.Operations;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the volumes and points that an operator deleted 7 days ago (rule U13). Points are removed
 * by an ordinary {@link Work.Retain}, so removal never overlaps other changes to the volume. No
 * schedule is needed.
 */
final class DeletionInTime {
  private static final Logger LOG = LoggerFactory.getLogger(DeletionInTime.class);

  private static final Duration LOOK_EVERY = Duration.ofMinutes(1);

  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final DeletedVolumes volumes;
  private final Operations<ArchiveVolume> operations;
  private final PeriodicTask task;

  DeletionInTime(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      DeletedVolumes volumes,
      Operations<ArchiveVolume> operations) {
    this.parts = parts;
    this.store = store;
    this.volumes = volumes;
    this.operations = operations;
    this.task =
        new PeriodicTask(parts.time(), "purge deleted data", LOOK_EVERY, this::purge).longRunning();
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
    volumes.deleteInTime(view.get());
    for (ArchiveVolume volume : store.all()) if (isDue(volume)) retain(volume.volume());
  }

  private Optional<CatalogView> catalog() throws InterruptedException {
    try {
      return Optional.of(parts.servers().catalog()).filter(view -> !view.isCopy());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private boolean isDue(ArchiveVolume volume) {
    return !volume.isDeleted()
        && volume.deletedPoints().values().stream()
            .anyMatch(deletion -> parts.holdClock().isOver(deletion.until()));
  }

  private void retain(String volume) throws InterruptedException {
    String operation = "deleted-points-%d/retain".formatted(parts.time().now().toEpochMilli());
    try {
      operations.start(new Command.Start(operation, volume, 0, new Work.Retain()));
    } catch (RefusedException | IOException e) {
      LOG.info("{}: deleted points will be purged later: {}", volume, e.getMessage());
    }
  }
}
