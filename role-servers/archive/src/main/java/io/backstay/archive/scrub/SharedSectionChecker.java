package io.backstay.archive.scrub;

import io.backstay.archive.images.SuspectSection;
import io.backstay.archive.images.VolumeImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * When a reader finds damage in a shared section, this scrubs that section in every image that
 * shares it. Otherwise, the hash backups of the other volumes would keep relying on the damaged
 * data until their own scrub, up to a week later.
 */
final class SharedSectionChecker {
  private static final Logger LOG = LoggerFactory.getLogger(SharedSectionChecker.class);

  private final ArchiveContext archive;
  private final ScrubDamageTracker findings;

  /** The ids of the images that are done, for each section that still has a busy one. */
  private final Map<SuspectSection, Set<Long>> checked = new HashMap<>();

  SharedSectionChecker(ArchiveContext archive, ScrubDamageTracker findings) {
    this.archive = archive;
    this.findings = findings;
  }

  void checkSuspects(VolumeScrubber.Throttler throttler)
      throws BackstayException, InterruptedException {
    for (SuspectSection suspect : archive.images().suspectSections()) {
      if (!check(suspect, throttler)) continue;
      checked.remove(suspect);
      archive.images().clearSuspect(suspect);
    }
  }

  /** Returns false if some image must be checked later. */
  private boolean check(SuspectSection suspect, VolumeScrubber.Throttler throttler)
      throws BackstayException, InterruptedException {
    Set<Long> done = checked.computeIfAbsent(suspect, _ -> new HashSet<>());
    boolean isComplete = true;
    for (VolumeImage image : imagesSharingWith(suspect.ownerId())) {
      if (done.contains(image.id())) continue;
      try {
        new VolumeScrubber(archive, findings, image.volumeName(), throttler, (_, _) -> {})
            .scanSuspect(image.record(), suspect);
        done.add(image.id());
      } catch (IOException e) {
        LOG.debug(
            "{}: section {} will be checked later: {}",
            image.volumeName(),
            suspect.number(),
            e.toString());
        isComplete = false;
      }
    }
    return isComplete;
  }

  /** The owner and the images that use its bases; empty if no other image does. */
  private List<VolumeImage> imagesSharingWith(long ownerId) {
    List<VolumeImage> images =
        VolumeImage.listAll(archive.store()).stream()
            .filter(image ->
                image.id() == ownerId
                    || archive
                        .images()
                        .usage(archive.store(), image)
                        .baseOwners()
                        .contains(ownerId))
            .toList();
    return images.stream().allMatch(image -> image.id() == ownerId) ? List.of() : images;
  }
}
