package io.backstay.archive.images;

import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.pool.NoRedundancyException;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.time.Duration;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes complete images smaller in the background, without changing their content. For each
 * section, it does the first of these that applies:
 *
 * <ol>
 *   <li>If another image has a similar section, it writes a patch of that section.
 *   <li>If the backup had no time to compress the section, or if {@link SharingPolicy} no longer
 *       allows its base, it writes a full, compressed section.
 * </ol>
 *
 * <p>The maps record which sections are done, so the work resumes after a restart.
 */
public final class ImageCompactor {
  private static final Logger LOG = LoggerFactory.getLogger(ImageCompactor.class);

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
  private static final Duration RETRY_DELAY = Duration.ofMinutes(2);

  /** After this time, the map is written and the writer lock is released. */
  private static final Duration BATCH_DURATION = Duration.ofMillis(200);

  /** While backups or restores run, the compactor pauses nine times as long as it works. */
  private static final int PAUSE_FACTOR = 9;

  /** Undoing sharing takes space. It leaves this much of the disk for backups. */
  private static final int FREE_PERCENT_MIN = 5;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageStore images;
  private final Env env;
  private final SharedSpaceMeter meter;
  private final PeriodicTask task;
  private final WakeSignal stopSignal;

  /** The backlog of each image when nothing more could be done. Only damage leaves work in it. */
  private final Map<Long, Backlog> settled = new HashMap<>();

  private boolean isFirstRun = true;
  private volatile boolean isStopped;

  private record Backlog(long pendingBytes, Set<Long> forbiddenOwners, ImageUsage usage) {}

  private enum Outcome {
    DONE,
    /** The section is left for a heal. */
    DAMAGED,
    NO_ROOM
  }

  public ImageCompactor(
      ServerContext context, VolumeMetadataStore<ArchiveVolumeMetadata> store, ImageStore images) {
    this.context = context;
    this.store = store;
    this.images = images;
    this.env = context.env();
    this.meter = new SharedSpaceMeter(store, images);
    this.stopSignal = env.newSignal();
    this.task =
        new PeriodicTask(env, "compact images", POLL_INTERVAL, this::poll)
            .withRetryDelay(RETRY_DELAY)
            .withoutHangDetection();
  }

  public void start() {
    task.startNow();
  }

  /** The first run only measures the shared space, so that it does not slow down the startup. */
  private void poll() throws IOException, InterruptedException {
    if (isFirstRun) meter.measureIfDue(() -> isStopped);
    else compactAll();
    isFirstRun = false;
  }

  /** Waits for the section that is being written. */
  public void stop() throws InterruptedException {
    isStopped = true;
    stopSignal.signal();
    task.stopAndWait();
  }

  /**
   * Compacts every image that needs it.
   *
   * @throws IOException the last failure, after all other images are done
   */
  public void compactAll() throws IOException, InterruptedException {
    SharingPolicy policy = currentPolicy();
    settled
        .keySet()
        .retainAll(policy.images().stream().map(VolumeImage::id).collect(Collectors.toSet()));
    Optional<IOException> failure = Optional.empty();
    for (VolumeImage image : policy.images()) {
      if (backlogOf(image, policy).equals(settled.get(image.id())) || !isEditable(image)) continue;
      try {
        compact(image, policy);
      } catch (CorruptImageException | NoRedundancyException e) {
        // Lost images and disks have their own findings.
        LOG.debug("{}: compaction must wait: {}", image.volumeName(), e.getMessage());
      } catch (IOException e) {
        if (isEditable(image))
          failure = Optional.of(new IOException(image.volumeName() + ": " + e.getMessage(), e));
      }
    }
    meter.measureIfDue(() -> isStopped);
    if (failure.isPresent()) throw failure.get();
  }

  private SharingPolicy currentPolicy() {
    boolean hasParity =
        context.config().pool().filter(pool -> pool.scheme().parity() > 0).isPresent();
    return new SharingPolicy(
        VolumeImage.listAll(store), image -> images.usage(store, image), hasParity);
  }

  private Backlog backlogOf(VolumeImage image, SharingPolicy policy) {
    ImageUsage usage = images.usage(store, image);
    return new Backlog(
        usage.pendingBytes(image.volume()),
        usage.baseOwners().stream()
            .filter(owner -> !policy.mayKeepBase(image, owner))
            .collect(Collectors.toSet()),
        usage);
  }

  /** Gives way to an apply, a deletion, a change of settings or a shutdown. */
  private void compact(VolumeImage image, SharingPolicy initialPolicy)
      throws IOException, InterruptedException {
    ImageFiles files = image.open(store);
    if (files.hasUnfinishedEdit()) {
      try (ImageEditor editor = images.openEditor(image.volumeName(), files)) {
        if (isEditable(image)) editor.commit(); // Deletes what an interrupted edit has left.
      }
    }
    Backlog backlog = backlogOf(image, initialPolicy);
    BitSet pending =
        files.findSections(entry ->
            entry.needsCompaction()
                || entry.isShareable() != image.volume().allowsSharing()
                || backlog.forbiddenOwners.contains(entry.ownerId()));
    BaseFinder finder = new BaseFinder(store, image, VolumeImage.listAll(store));
    Set<Outcome> outcomes = EnumSet.noneOf(Outcome.class);
    for (int section = pending.nextSetBit(0); section >= 0; ) {
      long transferred = images.transferredRanges();
      long began;
      context.requireRedundancy();
      try (ImageEditor editor = images.openEditor(image.volumeName(), files)) {
        if (!isEditable(image)) return;
        began = env.nanoTime();
        SharingPolicy policy = currentPolicy();
        do {
          outcomes.add(compactSection(editor, section, image, policy, finder));
          section = pending.nextSetBit(section + 1);
        } while (section >= 0 && env.nanoTime() - began < BATCH_DURATION.toNanos());
        editor.commit();
      }
      if (images.transferredRanges() != transferred)
        stopSignal.await(Duration.ofNanos(PAUSE_FACTOR * (env.nanoTime() - began)));
      if (section >= 0) meter.measureIfDue(() -> isStopped);
    }
    if (outcomes.contains(Outcome.NO_ROOM))
      throw new IOException(
          "it needs its own copy of shared data, but less than %d%% of the disk would remain free"
              .formatted(FREE_PERCENT_MIN));
    if (!outcomes.contains(Outcome.DONE)) settled.put(image.id(), backlog);
  }

  private Outcome compactSection(
      ImageEditor editor, long number, VolumeImage image, SharingPolicy policy, BaseFinder finder)
      throws IOException {
    SectionMap.Entry listed = editor.entryOf(number);
    if (listed.isHole()) return Outcome.DONE;
    // Replacing the last link to a base frees the base, so it must not wait for space.
    if (!policy.mayKeepBase(image, listed.ownerId())
        && !hasRoomToUnshare(listed)
        && editor.files.isShared(number, listed)) return Outcome.NO_ROOM;
    try {
      SectionTable table = editor.refreshEntry(number);
      SectionMap.Entry entry = editor.entryOf(number);
      boolean mustUnshare = !policy.mayKeepBase(image, entry.ownerId());
      boolean allowsSharing = image.volume().allowsSharing();

      Optional<BaseFile> base =
          allowsSharing && (mustUnshare || !editor.files.isShared(number, entry))
              ? finder.find(table, owner -> policy.mayLinkBase(image, owner), editor.scratch)
              : Optional.empty();
      if (base.isPresent()) editor.rewriteAsPatch(number, base.get());
      else if (mustUnshare || entry.needsCompaction()) editor.rewrite(number);
      editor.setShareable(number, allowsSharing);
      return Outcome.DONE;
    } catch (CorruptImageException e) {
      LOG.warn("{}: a damaged section is not compacted: {}", image.volumeName(), e.getMessage());
      return Outcome.DAMAGED;
    }
  }

  /** Unlike {@link Directory#requireSpace}, this never purges deleted volumes to make room. */
  private boolean hasRoomToUnshare(SectionMap.Entry section) throws IOException {
    Directory disk = context.dataDirectory();
    return disk.usableBytes() - section.dataBytes() >= disk.totalBytes() / 100 * FREE_PERCENT_MIN;
  }

  private boolean isEditable(VolumeImage image) {
    ArchiveVolumeMetadata now = store.get(image.volumeName());
    return !isStopped
        && image.record().applying().isEmpty()
        && now.images().contains(image.record())
        && now.record().equals(image.volume().record());
  }
}
