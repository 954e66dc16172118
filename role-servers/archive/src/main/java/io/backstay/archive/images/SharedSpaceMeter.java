package io.backstay.archive.images;

import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.PeriodicTask;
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
 * Keeps {@link ImageStore#sharedSpace} up to date. A change to one image alters the link counts of
 * others, and reading them all takes too long for a status request.
 */
public final class SharedSpaceMeter {
  private static final Logger LOG = LoggerFactory.getLogger(SharedSpaceMeter.class);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  /** Limits measuring to 2% of the time. */
  private static final int PAUSE_FACTOR = 49;

  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageStore images;
  private final PeriodicTask task;
  private long measuredChangeCount = -1;
  private List<String> measuredVolumes = List.of();
  private Duration lastDuration = Duration.ZERO;
  private volatile boolean isStopped;

  public SharedSpaceMeter(VolumeMetadataStore<ArchiveVolumeMetadata> store, ImageStore images) {
    this.store = store;
    this.images = images;
    this.task =
        new PeriodicTask(
            images.env,
            "measure the shared space",
            () -> POLL_INTERVAL.plus(lastDuration.multipliedBy(PAUSE_FACTOR)),
            this::measure);
  }

  public void start() {
    task.startNow();
  }

  public void stop() throws InterruptedException {
    isStopped = true;
    task.stopAndWait();
  }

  /** Does nothing if no image has changed since the last call. Not thread-safe. */
  public void measure() {
    long began = images.env.nanoTime();
    lastDuration = Duration.ZERO;
    long changeCount = images.changeCount();
    List<VolumeImage> all = VolumeImage.listAll(store);
    // A volume that is renamed during a measurement is missed, although no image changes.
    List<String> volumes = all.stream().map(VolumeImage::volumeName).toList();
    if (changeCount == measuredChangeCount && volumes.equals(measuredVolumes)) return;
    measuredChangeCount = changeCount;
    measuredVolumes = volumes;
    Set<Long> sharing = new HashSet<>();
    for (VolumeImage image : all) {
      Set<Long> owners = images.usage(store, image).baseOwners();
      sharing.addAll(owners);
      if (!owners.isEmpty()) sharing.add(image.id());
    }

    Map<Long, SharedSpace> measured = new HashMap<>();
    for (VolumeImage image : all) {
      if (isStopped) return;
      task.heartbeat();
      try {
        if (sharing.contains(image.id()))
          measured.put(image.id(), image.open(store).measureSharedSpace());
      } catch (IOException e) {
        LOG.debug("{}: cannot measure the shared space: {}", image.volumeName(), e.toString());
        measuredChangeCount = -1;
      }
    }
    images.setSharedSpace(measured);
    lastDuration = Duration.ofNanos(images.env.nanoTime() - began);
  }
}
