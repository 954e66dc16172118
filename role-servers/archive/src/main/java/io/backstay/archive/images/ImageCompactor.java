package io.backstay.archive.images;

import io.backstay.model.BackstayException;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compresses, in the background, the sections that backups had no time for. The maps record which
 * sections these are, so the work resumes after a restart without any state of its own.
 */
public final class ImageCompactor {
  private static final Logger LOG = LoggerFactory.getLogger(ImageCompactor.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
  private static final Duration RETRY_INTERVAL = Duration.ofMinutes(10);

  /** While backups or restores run, the compactor pauses nine times as long as it works. */
  private static final int PAUSE_FACTOR = 9;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageStore images;
  private final Env env;
  private final PeriodicTask task;
  private final WakeSignal stopSignal;

  private final Set<ImageRecord> finished = new HashSet<>();
  private final Map<ImageRecord, Long> failedAtNanos = new HashMap<>();
  private volatile boolean isStopped;

  public ImageCompactor(
      ServerContext context, VolumeMetadataStore<ArchiveVolumeMetadata> store, ImageStore images) {
    this.context = context;
    this.store = store;
    this.images = images;
    this.env = context.env();
    this.stopSignal = env.newSignal();
    this.task =
        new PeriodicTask(env, "compact images", POLL_INTERVAL, this::compactAll)
            .withoutHangDetection();
  }

  public void start() {
    task.start();
  }

  /** Waits for the section that is being written. */
  public void stop() throws InterruptedException {
    isStopped = true;
    stopSignal.signal();
    task.stopAndWait();
  }

  /** Compacts every image that has changed since the last call. */
  public void compactAll() throws InterruptedException {

    Set<ImageRecord> existing = new HashSet<>();
    failedAtNanos.values().removeIf(at -> env.nanoTime() - at > RETRY_INTERVAL.toNanos());
    for (ArchiveVolumeMetadata volume : store.all()) {
      existing.addAll(volume.images());
      for (ImageRecord image : volume.images()) {
        if (finished.contains(image) || failedAtNanos.containsKey(image)) continue;
        try {
          if (compact(volume.volume(), image)) finished.add(image);
        } catch (BackstayException | IOException e) {
          if (!isEditable(volume.volume(), image)) continue;
          LOG.warn(
              "{}: image {} will be compacted later: {}",
              volume.volume(),
              image.serial(),
              e.getMessage());
          failedAtNanos.put(image, env.nanoTime());
        }
      }
    }
    finished.retainAll(existing);
  }

  /** Returns false if it had to give way to an apply, a deletion or a shutdown. */
  private boolean compact(String volume, ImageRecord image)
      throws BackstayException, IOException, InterruptedException {
    ImageFiles files;
    try (var _ = images.lockVolume(volume)) {
      if (!isEditable(volume, image)) return false;
      files = ImageFiles.open(store.ensureVolumeDirectory(volume).withReserveAccess(), image.ref());
      try (ImageEditor editor = images.openEditor(volume, files)) {
        editor.commit(); // Deletes what an interrupted edit has left.
      }
    }
    BitSet sections = files.sectionsToCompact();
    for (int section = -1; (section = sections.nextSetBit(section + 1)) >= 0; ) {
      long began = env.nanoTime();
      long transferred = images.transferredRanges();
      context.requireRedundancy();
      try (ImageEditor editor = images.openEditor(volume, files)) {
        if (!isEditable(volume, image)) return false;
        try {
          editor.rewrite(section);
        } catch (CorruptImageException e) {
          LOG.warn("{}: a damaged section is not compacted: {}", volume, e.getMessage());
        }
        editor.commit();
      }
      if (images.transferredRanges() != transferred)
        stopSignal.await(Duration.ofNanos(PAUSE_FACTOR * (env.nanoTime() - began)));
    }
    return true;
  }

  private boolean isEditable(String volume, ImageRecord image) {
    return !isStopped && image.applying().isEmpty() && store.get(volume).images().contains(image);
  }
}
