package io.backstay.archive.scrub;

import io.backstay.archive.images.SuspectSection;
import io.backstay.archive.images.VolumeImage;
import io.backstay.archive.points.ArchiveContext;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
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

  /** Every scrub, heal and restore of a clone reports the same damage again. */
  private static final Duration RECHECK_DELAY = Duration.ofHours(1);

  private static final int RECENT_CHECKS_MAX = 4096;

  private final ArchiveContext archive;
  private final ScrubDamageTracker findings;

  /** The ids of the images that were busy, for each section that has any. */
  private final Map<SuspectSection, Set<Long>> postponed = new HashMap<>();

  private final Map<SuspectSection, Long> checkedAtNanos = new HashMap<>();

  SharedSectionChecker(ArchiveContext archive, ScrubDamageTracker findings) {
    this.archive = archive;
    this.findings = findings;
  }

  void checkSuspects(VolumeScrubber.Throttler throttler)
      throws BackstayException, InterruptedException {
    Env env = archive.context().env();
    checkedAtNanos.values().removeIf(at -> env.nanoTime() - at >= RECHECK_DELAY.toNanos());
    for (SuspectSection suspect : archive.images().suspectSections()) {
      if (checkedAtNanos.containsKey(suspect) || !check(suspect, throttler)) continue;
      if (checkedAtNanos.size() < RECENT_CHECKS_MAX) checkedAtNanos.put(suspect, env.nanoTime());
      archive.images().clearSuspect(suspect);
    }
  }

  /** Returns false if some image must be checked later. */
  private boolean check(SuspectSection suspect, VolumeScrubber.Throttler throttler)
      throws BackstayException, InterruptedException {
    Set<Long> remaining = postponed.remove(suspect);
    Set<Long> busy = new HashSet<>();
    for (VolumeImage image : imagesSharingWith(suspect.ownerId())) {
      if (remaining != null && !remaining.contains(image.id())) continue;
      try {
        new VolumeScrubber(archive, findings, image.volumeName(), throttler, (_, _) -> {})
            .scanSuspect(image.record(), suspect);
      } catch (IOException e) {
        LOG.debug(
            "{}: section {} will be checked later: {}",
            image.volumeName(),
            suspect.number(),
            e.toString());
        busy.add(image.id());
      }
    }
    if (!busy.isEmpty()) postponed.put(suspect, busy);
    return busy.isEmpty();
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
