package io.backstay.archive;

import io.backstay.archive.diffs.DiffList;
import io.backstay.archive.diffs.UnreadableDiff;
import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageUsage;
import io.backstay.archive.images.PartialImage;
import io.backstay.archive.images.SharedSpace;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.TimelineBuilder;
import io.backstay.archive.retention.RetentionLocker;
import io.backstay.chain.Diff;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Hold;
import io.backstay.model.LogSession;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.VolumeSpaceUsage;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

final class PointCommandHandler {
  private static final Logger LOG = LoggerFactory.getLogger(PointCommandHandler.class);

  /** Longer than any operation takes. */
  private static final Duration HOLD_MAX = Duration.ofDays(30);

  /** A run renews its hold daily. */
  private static final Duration HOLD_OF_RUN_MAX = Duration.ofDays(2);

  /** More points than users would restore, verify or copy at the same time. */
  static final int HELD_POINTS_MAX = 64;

  /** Maximum number of deleted points per volume in one reply. */
  private static final int DELETED_MAX = 100;

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;

  PointCommandHandler(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
  }

  Reply.Points list(Command.ListPoints list) throws BackstayException, IOException {
    ArchiveVolumeMetadata volume = requireCheckedVolume(list.volume());
    RestorablePoints restorables = points.restorablePoints(volume);
    int count = restorables.points().size();
    Reply.Points page =
        list.around().isPresent()
            ? new Reply.Points(
                restorables.candidatesForTime(list.around().get(), Command.ListPoints.POINTS_MAX),
                false)
            : list.selectPage(restorables.betweenGids(list.fromGid(), list.toGid()), count);
    return new Reply.Points(
        new RetentionLocker(context, points).addLockInfoToPoints(volume, page.points()),
        page.more(),
        Optional.of(count));
  }

  Reply.PointTimeline summarize(Command.SummarizePoints sum) throws BackstayException, IOException {
    ArchiveVolumeMetadata volume = requireCheckedVolume(sum.volume());
    return new Reply.PointTimeline(
        timelines()
            .build(new RetentionLocker(context, points).metadataWithRequiredLocks(volume), sum));
  }

  Reply.PointCoverageOutlines outline(Command.OutlinePointCoverage outline) {
    Map<String, String> outlines = new TreeMap<>();
    for (ArchiveVolumeMetadata volume : store.all()) {
      if (volume.record().isEmpty() || Names.isQuarantined(volume.volume())) continue;
      try {
        outlines.put(volume.volume(), timelines().buildCoarseTimeline(volume, outline));
      } catch (IOException | UncheckedIOException e) {
        logListFailure(volume, e);
      }
    }
    return new Reply.PointCoverageOutlines(outlines);
  }

  private TimelineBuilder timelines() {
    return new TimelineBuilder(context.config().name(), points, context.env().now());
  }

  /** Checks the volume's files unless they were checked recently, and returns its metadata. */
  private ArchiveVolumeMetadata requireCheckedVolume(String volume) throws BackstayException {
    requireVolume(volume);
    points.checkFilesIfDue(volume);
    return requireVolume(volume);
  }

  private ArchiveVolumeMetadata requireVolume(String volume) throws BackstayException {
    ArchiveVolumeMetadata found = store.get(volume);
    if (found.record().isPresent()) return found;
    throw ErrorCode.UNKNOWN_VOLUME.exception("no volume " + volume + " is kept here");
  }

  /** The hold is durable when this returns. */
  void takeHold(Command.TakeHold hold, Role holder) throws BackstayException, IOException {
    // Cap the duration so that a hold cannot fill the disk. Longer holds must be renewed.
    Duration max = holder == Role.WORKER ? HOLD_OF_RUN_MAX : HOLD_MAX;
    Duration keep = hold.keep().compareTo(max) > 0 ? max : hold.keep();
    store.updateOrRefuse(
        hold.volume(),
        before -> {
          requireValidHolder(before, hold.operation());
          RestorablePoints restorables = points.restorablePoints(before);
          restorables.require(hold.gid(), "hold a point");
          ArchiveVolumeMetadata now =
              before.withoutHoldsMatching(
                  existing -> context.holdClock().isExpired(existing.expiry()));
          // The newest point is always kept.
          if (restorables.newest().orElseThrow().gid() != hold.gid())
            requireHoldQuota(now, hold.gid());
          return now.withHold(
              new Hold(hold.operation(), hold.gid(), context.holdClock().now().plus(keep)));
        });
  }

  /**
   * Limits the number of held points, so that a compromised worker cannot fill the disk by holding
   * them all.
   */
  static void requireHoldQuota(ArchiveVolumeMetadata volume, long gid) throws BackstayException {
    Set<Long> held =
        volume.holds().stream()
            .filter(hold -> !hold.isRetentionLock() && !hold.isReplicaHoldId())
            .map(Hold::gid)
            .collect(Collectors.toSet());
    if (held.size() < HELD_POINTS_MAX || held.contains(gid)) return;
    throw ErrorCode.HELD
        .exception("too many of the volume's points are in use")
        .attempted("hold point %d of %s".formatted(gid, volume.volume()))
        .found("runs and exports already hold the maximum of %d points".formatted(held.size()))
        .next(
            "retry after one of the runs finishes (see 'backstay run list --open');"
                + " leftover holds expire after 2 days");
  }

  /**
   * Validates the holder: only retention may lock points, and each replica gets one hold. Otherwise
   * a group member could hold every point and prevent space from being freed.
   */
  private static void requireValidHolder(ArchiveVolumeMetadata volume, String holder)
      throws BackstayException {
    List<String> copies = volume.record().map(VolumeRecord::allArchives).orElse(List.of());
    boolean isValid =
        Hold.isReplicaHoldId(holder)
            ? copies.stream().map(Hold::replicaHoldId).anyMatch(holder::equals)
            : !Hold.isRetentionLockId(holder);
    if (isValid) return;
    throw ErrorCode.NOT_AUTHORISED
        .exception("a point may not be held for this purpose")
        .attempted("hold a point of %s for %s".formatted(volume.volume(), holder))
        .found("the volume record lists the archives " + copies);
  }

  /** Sets whether a point survives merges. The setting is durable when this returns. */
  void setKept(Command.SetMergeProtection keep) throws BackstayException, IOException {
    RestorablePoints restorables = points.restorablePoints(requireVolume(keep.volume()));
    restorables.require(keep.gid(), "keep a snapshot");
    if (diffStores.diffStore(keep.volume()).setMergeProtected(keep.gid(), keep.kept())) return;
    throw ErrorCode.NEWEST_POINT
        .exception("there is no diff after this point yet")
        .attempted(
            "change whether point %d of %s is kept during merges"
                .formatted(keep.gid(), keep.volume()))
        .found("it is the newest point, which a merge never removes")
        .next("retry after the next diff arrives");
  }

  private static void logListFailure(ArchiveVolumeMetadata volume, Exception reason) {
    if (!(reason instanceof DiffStoreRegistry.StillOpeningException))
      LOG.warn("{}: cannot list restore points right now: {}", volume.volume(), reason.toString());
  }

  Optional<Point> newest(ArchiveVolumeMetadata volume) {
    try {
      return points.restorablePoints(volume).newest();
    } catch (IOException e) {
      logListFailure(volume, e);
      return Optional.empty();
    }
  }

  /** Size of all images and diffs, including a partial image. Empty if the volume was deleted. */
  Optional<Long> storedBytes(ArchiveVolumeMetadata volume) {
    return totalBytes(volume, imageBytesWithout(volume, sharedSpace(volume).savedBytes()));
  }

  Optional<VolumeSpaceUsage> space(ArchiveVolumeMetadata volume) {
    long shared = sharedSpace(volume).sharedBytes();
    return totalBytes(volume, 0)
        .map(rest ->
            new VolumeSpaceUsage(
                rest + imageUsage(volume).dataBytes(),
                rest + imageBytesWithout(volume, shared),
                shared));
  }

  /** Never negative, although the shared space may have been measured before the last change. */
  private long imageBytesWithout(ArchiveVolumeMetadata volume, long sharedBytes) {
    return Math.max(0, imageUsage(volume).fileBytes() - sharedBytes);
  }

  private SharedSpace sharedSpace(ArchiveVolumeMetadata volume) {
    return diffStores.imageStore().sharedSpace(volume);
  }

  private Optional<Long> totalBytes(ArchiveVolumeMetadata volume, long imageBytes) {
    if (volume.state() == ArchiveVolumeMetadata.State.CLEAR) return Optional.empty();

    long incoming = volume.partial().map(PartialImage::storedBytes).orElse(0L);
    try {
      return Optional.of(
          imageBytes + incoming + diffStores.diffStore(volume.volume()).storedBytes());
    } catch (IOException e) {
      logListFailure(volume, e);
      return Optional.empty();
    }
  }

  /** The size of the sections that have not been compacted yet; empty if there is no image. */
  Optional<Long> uncompactedBytes(ArchiveVolumeMetadata volume) {
    return volume.images().isEmpty()
        ? Optional.empty()
        : Optional.of(imageUsage(volume).pendingBytes(volume));
  }

  private ImageUsage imageUsage(ArchiveVolumeMetadata volume) {
    return diffStores.imageStore().usage(store, volume);
  }

  /** The time of the volume's newest full or hash backup; empty if it is unknown. */
  Optional<Instant> lastBackupTime(ArchiveVolumeMetadata volume) {
    try {
      return Stream.concat(
              volume.images().stream().map(ImageRecord::lastFullSourceReadTime),
              diffStores.diffStore(volume.volume()).all().lastHashBackupTime().stream())
          .max(Comparator.naturalOrder());
    } catch (IOException | UncheckedIOException e) {
      logListFailure(volume, e);
      return Optional.empty();
    }
  }

  /** Lists what can be undeleted: the volume, or its deleted points, newest first. */
  List<Reply.DeletedItem> listDeleted(ArchiveVolumeMetadata volume) {
    if (volume.isDeleted()) {
      SoftDeleteMarker deletion = volume.deletion().orElseThrow();
      return List.of(
          new Reply.DeletedItem(
              Optional.empty(),
              deletion.at(),
              deletion.until(),
              newest(volume).map(Point::time),
              space(volume).map(VolumeSpaceUsage::exclusiveBytes)));
    }
    if (volume.deletedPoints().isEmpty()) return List.of();
    try {
      RestorablePoints restorables = points.restorablePoints(volume);
      return volume.deletedPoints().keySet().stream()
          .sorted(Comparator.reverseOrder())
          .flatMap(gid -> restorables.findIncludingDeleted(gid).stream())
          .limit(DELETED_MAX)
          .map(point -> toDeletedItem(point, volume.deletedPoints().get(point.gid())))
          .toList();
    } catch (IOException | UncheckedIOException e) {
      logListFailure(volume, e);
      return List.of();
    }
  }

  private static Reply.DeletedItem toDeletedItem(Point point, SoftDeleteMarker deletion) {
    return new Reply.DeletedItem(
        Optional.of(point.gid()),
        deletion.at(),
        deletion.until(),
        Optional.of(point.time()),
        Optional.of(point.storedBytes()));
  }

  /** Describes a logged volume's diffs and reports missing or damaged ones. */
  Optional<Reply.DiffChainInfo> chainInfo(ArchiveVolumeMetadata volume) {
    boolean logged =
        volume.sessions().current().isPresent() || !volume.sessions().pending().isEmpty();
    if (!logged) return Optional.empty();
    try {
      RestorablePoints restorables = points.restorablePoints(volume);
      DiffList diffs = diffStores.diffStore(volume.volume()).all();
      OptionalLong latest = restorables.highestGidIncludingDirty();
      return Optional.of(
          new Reply.DiffChainInfo(
              restorables.newestSession().map(LogSession::number),
              volume.sessions().pending().stream().map(LogSession::number).toList(),
              diffs.size(),
              diffs.bytes(),
              latest.isPresent() ? Optional.of(latest.getAsLong()) : Optional.empty(),
              restorables.newest().map(Point::unchangedUntil),
              describeMissing(volume, restorables.newestSession(), diffs, latest),
              volume.partial().isPresent()));
    } catch (IOException | UncheckedIOException e) {
      logListFailure(volume, e);
      return Optional.empty();
    }
  }

  private Optional<String> describeMissing(
      ArchiveVolumeMetadata volume,
      Optional<LogSession> followed,
      DiffList diffs,
      OptionalLong latest)
      throws IOException {
    List<String> missing = new ArrayList<>();
    List<UnreadableDiff> excluded = points.unrecoveredExcludedDiffs(volume.volume());
    if (!excluded.isEmpty()) missing.add(UnreadableDiff.summarizeList(excluded, Diff::fileName));
    if (followed.isPresent() && latest.isPresent()) {
      diffs
          .filterSpansByFirstDiff(
              storedDiff -> storedDiff.session().uuid().equals(followed.get().uuid()))
          .withinGidRange(latest.getAsLong() + 1, Long.MAX_VALUE)
          .spans()
          .stream()
          .mapToLong(span -> span.getFirst().fromGid())
          .min()
          .ifPresent(begin ->
              missing.add("no diff from gid %d to gid %d".formatted(latest.getAsLong(), begin)));
    }
    return missing.isEmpty() ? Optional.empty() : Optional.of(String.join("; ", missing));
  }
}
