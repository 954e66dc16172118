package io.backstay.storage;

import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.NoSpaceException;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Data files that an operator deleted together with their volume. Each is kept for 7 days, so that
 * a mistake or a stolen key cannot destroy data immediately. If the disk fills up, files are purged
 * early, oldest first.
 */
final class DataFilePurger {
  private static final Logger LOG = LoggerFactory.getLogger(DataFilePurger.class);

  private final ServerContext context;
  private final VolumeMetadataStore<StorageVolumeMetadata> store;

  DataFilePurger(ServerContext context, VolumeMetadataStore<StorageVolumeMetadata> store) {
    this.context = context;
    this.store = store;
    context.directory().onDiskFull(this::deleteOldest);
  }

  /** Purges expired volumes, and also unexpired ones while the disk is full. Call regularly. */
  void purge() {
    try {
      for (ManagedVolumeFiles.FileAwaitingPurge file : oldestFirst())
        if (isExpired(file)) delete(file, "its undelete period has expired");
      context.directory().requireSpace(0);
    } catch (NoSpaceException e) {
      LOG.debug("no deleted data is left to purge to free space: {}", e.getMessage());
    } catch (IOException e) {
      LOG.warn("deleted data is kept for now: {}", e.toString());
    }
  }

  /** The file name records only the day, so the file may be kept a few hours longer. */
  private boolean isExpired(ManagedVolumeFiles.FileAwaitingPurge file) {
    return context
        .holdClock()
        .isExpired(
            file.day()
                .plusDays(1 + SoftDeleteMarker.GRACE_PERIOD.toDays())
                .atStartOfDay()
                .toInstant(ZoneOffset.UTC));
  }

  private boolean deleteOldest() {
    try {
      List<ManagedVolumeFiles.FileAwaitingPurge> files = oldestFirst();
      if (files.isEmpty()) return false;
      delete(files.getFirst(), "the disk is full");
      return true;
    } catch (IOException e) {
      LOG.warn("deleted data is kept for now: {}", e.toString());
      return false;
    }
  }

  private static void delete(ManagedVolumeFiles.FileAwaitingPurge file, String reason)
      throws IOException {
    file.purge();
    LOG.info("{}: permanently deleted because {}", file, reason);
  }

  private List<ManagedVolumeFiles.FileAwaitingPurge> oldestFirst() throws IOException {
    List<ManagedVolumeFiles.FileAwaitingPurge> files = new ArrayList<>();
    for (StorageVolumeMetadata volume : store.all())
      files.addAll(
          new ManagedVolumeFiles(store.ensureVolumeDirectory(volume.volume())).listDeleted());
    files.sort(Comparator.comparing(ManagedVolumeFiles.FileAwaitingPurge::day));
    return files;
  }
}
