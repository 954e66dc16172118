package io.backstay.archive.images;

import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Decides which images may have bases in common, from a snapshot of the metadata. The <i>owner</i>
 * of a base is the image that it was written for.
 */
final class SharingPolicy {
  private final Map<Long, VolumeImage> images = new LinkedHashMap<>();
  private final Function<VolumeImage, ImageUsage> usages;
  private final boolean hasParity;

  SharingPolicy(
      List<VolumeImage> all, Function<VolumeImage, ImageUsage> usages, boolean hasParity) {
    for (VolumeImage image : all) images.put(image.id(), image);
    this.usages = usages;
    this.hasParity = hasParity;
  }

  /** The images that will be kept longest come first, so that they become the owners. */
  List<VolumeImage> images() {
    return images.values().stream()
        .sorted(Comparator.comparing(SharingPolicy::keptUntil).reversed())
        .toList();
  }

  private static Instant keptUntil(VolumeImage image) {
    return image.volume().isDeleted()
        ? image.volume().deletion().orElseThrow().until()
        : Instant.MAX;
  }

  /**
   * Whether the image may keep the bases of this owner. It must give up those of a purged image,
   * because they also contain data that only the owner had.
   */
  boolean mayKeepBase(VolumeImage image, long ownerId) {
    if (ownerId == image.id()) return true;
    VolumeImage owner = images.get(ownerId);
    if (owner == null || !owner.volume().allowsSharing() || !image.volume().allowsSharing())
      return false;
    if (hasParity || image.volume().hasOtherCopies()) return true;

    // Nothing could heal this volume, so one bad sector must not damage two of its full backups.
    return VolumeImage.listOf(image.volume()).stream()
        .filter(sibling -> sibling.id() != image.id())
        .noneMatch(sibling ->
            sibling.id() == ownerId || usages.apply(sibling).baseOwners().contains(ownerId));
  }

  /** Whether the image may link a new base of this owner, which must not be purged before it. */
  boolean mayLinkBase(VolumeImage image, long ownerId) {
    return ownerId != image.id()
        && mayKeepBase(image, ownerId)
        && !keptUntil(images.get(ownerId)).isBefore(keptUntil(image));
  }
}
