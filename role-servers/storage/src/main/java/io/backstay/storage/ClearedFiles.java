package io.backstay.storage;

import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.VolumeStore;
import java.io.IOException;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Data files that an operator marked for deletion when clearing a volume. Each is kept for 7 days,
 * so that a mistake or a stolen key cannot destroy data immediately (rule U13). If the disk fills
 * up, files are purged early, oldest first.
 */
final class ClearedFiles {
  private static final Logger LOG = LoggerFactory.getLogger(ClearedFiles.class);

  private final RoleParts parts;
  private final VolumeStore<StorageVolume> store;

  ClearedFiles(RoleParts parts, VolumeStore<StorageVolume> store) {
    this.parts = parts;
    this.store = store;
    parts.directory().whenFull(this::deleteOldest);
  }

  /** Purges expired volumes, and also unexpired ones while the disk is full. Call regularly. */
  void deleteInTime() {
    try {
      for (OwnFiles.Deleted file : oldestFirst())
        if (isOver(file)) delete(file, "its undelete period has expired");
      parts.directory().requireRoom(0);
    } catch (NoSpaceException e) {
      LOG.debug("no deleted data is left to purge to free space: {}", e.getMessage());
    } catch (IOException e) {
      LOG.warn("deleted data is kept for now: {}", e.toString());
    }
  }

  /** The file name records only the day, so the file may be kept a few hours longer. */
  private boolean isOver(OwnFiles.Deleted file) {
    return parts
        .holdClock()
        .isOver(
            file.day()
                .plusDays(1 + Deletion.STAYS_FOR.toDays())
                .atStartOfDay()
                .toInstant(ZoneOffset.UTC));
  }

  private boolean deleteOldest() {
    try {
      List<OwnFiles.Deleted> files = oldestFirst();
      if (files.isEmpty()) return false;
      delete(files.getFirst(), "the disk is full");
      return true;
    } catch (IOException e) {
      LOG.warn("deleted data is kept for now: {}", e.toString());
      return false;
    }
  }

  private static void delete(OwnFiles.Deleted file, String why) throws IOException {
    file.forGood();
    LOG.info("{}: permanently deleted because {}", file, why);
  }

  private List<OwnFiles.Deleted> oldestFirst() throws IOException {
    List<OwnFiles.Deleted> files = new ArrayList<>();
    for (StorageVolume volume : store.all())
      files.addAll(new OwnFiles(store.directory(volume.volume())).deleted());
    files.sort(Comparator.comparing(OwnFiles.Deleted::day));
    return files;
  }
}
