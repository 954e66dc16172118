package io.backstay.archive.images;

import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Env;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks images that are unusable as a whole. Points that need such an image are not listed. */
public final class LostImageTracker {

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(30);

  private static final Logger LOG = LoggerFactory.getLogger(LostImageTracker.class);

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageStore images;
  private final Env env;
  private final Map<String, LastCheck> lastChecks = new ConcurrentHashMap<>();

  /**
   * @param lost why each image is lost, keyed by its ID, because a new volume with the same name
   *     reuses serial numbers
   */
  private record LastCheck(Map<Long, String> lost, long nanos) {}

  public LostImageTracker(VolumeMetadataStore<ArchiveVolumeMetadata> store, ImageStore images) {
    this.store = store;
    this.images = images;
    this.env = images.env;
  }

  /** For each lost image, the reason it is lost, keyed by serial number. */
  public Map<Long, String> lostImages(String volume) {
    LastCheck known = lastChecks.get(volume);
    if (known == null || known.lost.isEmpty()) return Map.of();

    Map<Long, String> bySerial = new TreeMap<>();
    for (ImageRecord image : store.get(volume).images())
      if (known.lost.containsKey(image.id()))
        bySerial.put(image.serial(), known.lost.get(image.id()));
    return bySerial;
  }

  /** Checks the files if a check is due. Returns whether the check ran. */
  public boolean checkIfDue(String volume) {
    LastCheck known = lastChecks.get(volume);
    if (known != null && env.nanoTime() - known.nanos < CHECK_INTERVAL.toNanos()) return false;
    recheck(volume);
    return true;
  }

  public void recheck(String volume) {
    Map<Long, String> before = lastChecks.getOrDefault(volume, new LastCheck(Map.of(), 0)).lost;
    Map<Long, String> lost = new TreeMap<>();
    ArchiveVolumeMetadata metadata = store.get(volume);
    for (ImageRecord image : metadata.images()) {
      try {
        images.requireUsable(store.ensureVolumeDirectory(volume), image.ref());
      } catch (CorruptImageException e) {
        // An image is not lost if it was deleted, or moved with its volume, during the check.
        if (new VolumeImage(metadata, image).isListedIn(store))
          lost.put(image.id(), e.getMessage());
      } catch (IOException e) {
        LOG.warn("{}: cannot check {} right now: {}", volume, image, e.toString());
        if (before.containsKey(image.id())) lost.put(image.id(), before.get(image.id()));
      }
    }
    if (!lost.isEmpty() && !lost.equals(before))
      LOG.error("{}: lost images: {}", volume, lost.values());
    lastChecks.put(volume, new LastCheck(lost, env.nanoTime()));
  }
}
