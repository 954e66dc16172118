package io.backstay.archive.images;

import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The space that sections take, according to their maps.
 *
 * @param dataBytes the uncompressed size of their data blocks
 * @param fileBytes the size of their files and bases, whether shared or not
 * @param uncompactedBytes the part of {@code fileBytes} that {@link ImageCompactor} will rewrite
 * @param shareableBytes the part of {@code fileBytes} that has been compared with other images
 * @param baseOwners the ids of the other images that wrote their bases
 */
public record ImageUsage(
    long dataBytes,
    long fileBytes,
    long uncompactedBytes,
    long shareableBytes,
    Set<Long> baseOwners) {
  static final ImageUsage NONE = new ImageUsage(0, 0, 0, 0, Set.of());

  static ImageUsage of(long imageId, SectionMap.Entry section) {
    long bytes = section.fileBytes() + section.baseBytes();
    return new ImageUsage(
        section.dataBytes(),
        bytes,
        section.needsCompaction() ? bytes : 0,
        section.isShareable() ? bytes : 0,
        section.ownerId() == imageId ? Set.of() : Set.of(section.ownerId()));
  }

  ImageUsage plus(ImageUsage other) {
    return new ImageUsage(
        dataBytes + other.dataBytes,
        fileBytes + other.fileBytes,
        uncompactedBytes + other.uncompactedBytes,
        shareableBytes + other.shareableBytes,
        baseOwners.containsAll(other.baseOwners)
            ? baseOwners
            : Stream.concat(baseOwners.stream(), other.baseOwners.stream())
                .collect(Collectors.toUnmodifiableSet()));
  }

  /** The size of the sections that are waiting for compression, or for a change in sharing. */
  public long pendingBytes(ArchiveVolumeMetadata volume) {
    return Math.max(
        uncompactedBytes, volume.allowsSharing() ? fileBytes - shareableBytes : shareableBytes);
  }
}
