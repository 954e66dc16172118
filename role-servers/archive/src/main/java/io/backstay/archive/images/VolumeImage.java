package io.backstay.archive.images;

import io.backstay.operation.VolumeMetadataStore;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;

/** A complete image, with the metadata that listed it. */
public record VolumeImage(ArchiveVolumeMetadata volume, ImageRecord record) {

  /** The images of all volumes, including deleted ones. */
  public static List<VolumeImage> listAll(VolumeMetadataStore<ArchiveVolumeMetadata> store) {
    return store.all().stream().flatMap(volume -> listOf(volume).stream()).toList();
  }

  /** The images of a volume, newest first. */
  static List<VolumeImage> listOf(ArchiveVolumeMetadata volume) {
    return volume.images().reversed().stream()
        .map(image -> new VolumeImage(volume, image))
        .toList();
  }

  public long id() {
    return record.id();
  }

  public String volumeName() {
    return volume.volume();
  }

  /**
   * Returns whether the volume's metadata still lists this image. It does not after the image was
   * deleted or the volume was renamed. Waits for a rename in progress.
   */
  public boolean isListedIn(VolumeMetadataStore<ArchiveVolumeMetadata> store) {
    try (var _ = store.lock(volumeName())) {
      return store.get(volumeName()).images().stream().anyMatch(image -> image.id() == id());
    }
  }

  /**
   * Needs no writer lock. If the image is deleted or its volume is renamed, this call or a later
   * read fails.
   */
  ImageFiles open(VolumeMetadataStore<ArchiveVolumeMetadata> store) throws IOException {
    // Opening a directory that has just been deleted or renamed would create it again.
    try (var _ = store.lock(volumeName())) {
      if (!isListedIn(store))
        throw new NoSuchFileException(
            volumeName() + "/" + ImageFiles.directoryName(record.serial()));
      return ImageFiles.open(
          store.ensureVolumeDirectory(volumeName()).withReserveAccess(), record.refAfterApply());
    }
  }
}
