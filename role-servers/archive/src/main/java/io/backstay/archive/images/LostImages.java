package io.backstay.archive.images;

import io.backstay.seam.Time;
import io.backstay.volume.VolumeStore;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks images with a missing or truncated file. Points that need such an image are not listed
 * (rule P19).
 */
public final class LostImages {

  private static final Duration LOOK_EVERY = Duration.ofSeconds(30);

  private static final Logger LOG = LoggerFactory.getLogger(LostImages.class);

  private final VolumeStore<ArchiveVolume> store;
  private final Time time;
  private final Map<String, Looked> looked = new ConcurrentHashMap<>();

  /**
   * @param lost why each image is lost, keyed by serial number
   */
  private record Looked(Map<Long, String> lost, long nanos) {}

  public LostImages(VolumeStore<ArchiveVolume> store, Time time) {
    this.store = store;
    this.time = time;
  }

  /** For each lost image, the reason it is lost, keyed by serial number. */
  public Map<Long, String> of(String volume) {
    Looked known = looked.get(volume);
    return known == null ? Map.of() : known.lost;
  }

  /** Checks the files if a check is due. Returns whether the check ran. */
  public boolean look(String volume) {
    Looked known = looked.get(volume);
    if (known != null && time.nanos() - known.nanos < LOOK_EVERY.toNanos()) return false;
    lookAgain(volume);
    return true;
  }

  public void lookAgain(String volume) {
    Map<Long, String> lost = new TreeMap<>();
    for (Image image : store.get(volume).images()) {
      try {
        ImageFiles.require(store.directory(volume), image);
      } catch (CorruptImageException e) {
        lost.put(image.serial(), e.getMessage());
      } catch (IOException e) {
        LOG.warn("{}: cannot check {} right now: {}", volume, image, e.toString());
        if (of(volume).containsKey(image.serial()))
          lost.put(image.serial(), of(volume).get(image.serial()));
      }
    }
    if (!lost.isEmpty() && !lost.equals(of(volume))) LOG.error("{}: lost images: {}", volume, lost);
    looked.put(volume, new Looked(lost, time.nanos()));
  }
}
