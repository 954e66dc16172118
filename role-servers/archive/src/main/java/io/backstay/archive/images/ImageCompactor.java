package io.backstay.archive.images;

import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.Directory;
import io.backstay.platform.Env;
import io.backstay.platform.NoSpaceException;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.pool.NoRedundancyException;
import io.backstay.server.ServerContext;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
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

  /** After this many I/O errors in one image, the whole disk is probably failing. */
  private static final int FAILURES_MAX = 16;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final ImageStore images;
  private final Env env;
  private final PeriodicTask task;
  private final WakeSignal stopSignal;

  /** The backlog of each image when nothing more could be done. Only damage leaves work in it. */
  private final Map<Long, Backlog> settled = new HashMap<>();

  private volatile boolean isStopped;

  private record Backlog(long pendingBytes, Set<Long> forbiddenOwners, ImageUsage usage) {}

  private enum Outcome {
    DONE,
    /** The section is left for a heal. */
    DAMAGED,
    NO_ROOM,
    /** The image or its settings have changed, or the archive is stopping. */
    POSTPONED
  }

  public ImageCompactor(
      ServerContext context, VolumeMetadataStore<ArchiveVolumeMetadata> store, ImageStore images) {
    this.context = context;
    this.store = store;
    this.images = images;
    this.env = context.env();
    this.stopSignal = env.newSignal();
    this.task =
        new PeriodicTask(env, "compact images", POLL_INTERVAL, this::compactAll)
            .withRetryDelay(RETRY_DELAY);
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

  /**
   * Compacts every image that needs it.
   *
   * @throws IOException the last failure, after all other images are done
   */
  public void compactAll() throws IOException, InterruptedException {
    SharingPolicy policy = currentPolicy();
    List<VolumeImage> all = policy.images();
    settled.keySet().retainAll(all.stream().map(VolumeImage::id).collect(Collectors.toSet()));
    Optional<IOException> failure = Optional.empty();
    for (VolumeImage image : all) {
      task.heartbeat();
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
        if (!isEditable(image)) return;
        editor.commit(); // Deletes what an interrupted edit has left.
      }
    }
    Backlog backlog = backlogOf(image, initialPolicy);
    BitSet pending =
        files.findSections(entry ->
            entry.needsCompaction()
                || entry.isShareable() != image.volume().allowsSharing()
                || backlog.forbiddenOwners.contains(entry.ownerId()));
    Set<Outcome> outcomes = pending.isEmpty() ? Set.of() : compactSections(image, files, pending);
    if (outcomes.contains(Outcome.NO_ROOM))
      throw new IOException(
          "it needs its own copy of shared data, but less than %d%% of the disk would remain free"
              .formatted(FREE_PERCENT_MIN));
    if (Set.of(Outcome.DAMAGED).containsAll(outcomes)) settled.put(image.id(), backlog);
  }

  /**
   * @throws IOException the last failure, after the other sections are done
   */
  private Set<Outcome> compactSections(VolumeImage image, ImageFiles files, BitSet pending)
      throws IOException, InterruptedException {
    BaseSectionFinder finder = new BaseSectionFinder(store, image, VolumeImage.listAll(store));
    Set<Outcome> outcomes = EnumSet.noneOf(Outcome.class);
    List<IOException> failures = new ArrayList<>();
    while (!pending.isEmpty() && failures.size() < FAILURES_MAX) {
      task.heartbeat();
      context.requireRedundancy();
      long transferred = images.transferredRanges();
      long began;
      int section = -1;
      try (ImageEditor editor = images.openEditor(image.volumeName(), files)) {
        if (!isEditable(image)) return Set.of(Outcome.POSTPONED);
        began = env.nanoTime();
        SharingPolicy policy = currentPolicy();
        do {
          section = pending.nextSetBit(section + 1);
          outcomes.add(compactSection(editor, section, image, policy, finder));
        } while (section + 1 < pending.length()
            && env.nanoTime() - began < BATCH_DURATION.toNanos());
        editor.commit();
        pending.clear(0, section + 1);
      } catch (CorruptImageException | NoRedundancyException | NoSpaceException e) {
        throw e;
      } catch (IOException e) {
        // The batch was not committed, so it is repeated without the section that failed.
        failures.add(e);
        if (section >= 0) pending.clear(section);
        continue;
      }
      if (images.transferredRanges() != transferred)
        stopSignal.await(Duration.ofNanos(PAUSE_FACTOR * (env.nanoTime() - began)));
    }
    if (!failures.isEmpty()) throw failures.getLast();
    return outcomes;
  }

  private Outcome compactSection(
      ImageEditor editor,
      long number,
      VolumeImage image,
      SharingPolicy policy,
      BaseSectionFinder finder)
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

      Optional<BaseSection> base =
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
