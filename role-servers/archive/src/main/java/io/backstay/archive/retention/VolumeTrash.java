package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.images.ImageStore;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Names;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.operation.VolumeMetadataStore;
import io.backstay.platform.CloseableLock;
import io.backstay.platform.NoSpaceException;
import io.backstay.pool.NoRedundancyException;
import io.backstay.server.ServerContext;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Volumes that an operator has deleted. Their points are kept for 7 days, so that neither a mistake
 * nor a stolen key can destroy them immediately. During that time, each exists under a new name,
 * such as "vol0~2026-12-23", and its points can be restored. If the disk fills up, the oldest
 * deleted volumes are purged early.
 */
public final class VolumeTrash {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeTrash.class);

  /** Minimum time before a purge, so operators can notice that someone else deleted a volume. */
  private static final Duration PURGE_MIN_AGE = Duration.ofDays(1);

  private final ServerContext context;
  private final VolumeMetadataStore<ArchiveVolumeMetadata> store;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final RemovalValidator removal;
  private final CloseableLock deleteLock = new CloseableLock();

  public VolumeTrash(
      ServerContext context,
      VolumeMetadataStore<ArchiveVolumeMetadata> store,
      DiffStoreRegistry diffStores,
      PointResolver points) {
    this.context = context;
    this.store = store;
    this.diffStores = diffStores;
    this.points = points;
    this.removal = new RemovalValidator(context);
    context.dataDirectory().onDiskFull(this::purgeForSpace);
  }

  // ---- deleting

  /**
   * Renames the volume, keeping all its points. Idempotent.
   *
   * @param operation the operation that deletes the volume
   * @return the renamed volume
   * @throws IOException while one of its points is being read or is held
   */
  public ArchiveVolumeMetadata moveToTrash(String volume, String operation)
      throws BackstayException, IOException {
    Optional<ArchiveVolumeMetadata> retained = findTrashedByOperation(operation);
    if (retained.isPresent()) return retained.get();
    Instant now = context.holdClock().now();
    store.update(volume, before -> before.withDeletionMarker(SoftDeleteMarker.of(operation, now)));
    String day = now.atOffset(ZoneOffset.UTC).toLocalDate().toString();
    String trashed;
    try (var _ = diffStores.suspend(volume);
        var _ = diffStores.imageStore().lockVolume(volume)) {
      trashed =
          store.quarantine(
              volume,
              day,
              before -> {
                requireUnused(before);
                return before.withoutPoints();
              });
    }
    LOG.info("{}: deleted; its points are kept as {}", volume, trashed);
    return store.get(trashed);
  }

  /**
   * Refuses to purge a volume within a day of deleting it. Otherwise, an attacker with a stolen key
   * could destroy the volume with just one more command.
   */
  public void requirePurgeable(ArchiveVolumeMetadata volume) throws BackstayException {
    if (!volume.isDeleted()) return;
    Instant from = volume.deletion().orElseThrow().at().plus(PURGE_MIN_AGE);
    if (context.holdClock().isExpired(from)) return;
    throw ErrorCode.LOCKED
        .exception("the volume was deleted less than a day ago")
        .attempted("delete %s for good".formatted(volume.volume()))
        .found("it can be purged after " + from)
        .next("no action needed; the space is reclaimed sooner if the disk fills up");
  }

  /** The volume that this operation deleted and renamed. */
  public Optional<ArchiveVolumeMetadata> findTrashedByOperation(String operation) {
    return all().stream()
        .filter(volume -> volume.deletion().orElseThrow().operation().equals(operation))
        .findFirst();
  }

  private void requireUnused(ArchiveVolumeMetadata volume) throws IOException {
    removal.requireStillNotHeld(RemovalValidator.metadataWithoutReplicaHolds(volume), gid -> true);
    if (points.readTracker().oldestGidInUse(volume.volume()).isPresent())
      throw new IOException("a point of %s is being read".formatted(volume.volume()));
  }

  /** All volumes that can be undeleted, oldest first. */
  private List<ArchiveVolumeMetadata> all() {
    return store.all().stream()
        .filter(ArchiveVolumeMetadata::isDeleted)
        .sorted(Comparator.comparing(volume -> volume.deletion().orElseThrow().at()))
        .toList();
  }

  // ---- undeleting

  /**
   * Undeletes a deleted volume's points if the record belongs to that volume. A different volume
   * with the same name has a different {@code createdVersion} value.
   */
  public void undelete(SignedContent signed, VolumeRecord record) throws IOException {
    try (var _ = deleteLock.acquire()) {
      Optional<ArchiveVolumeMetadata> retained =
          all().reversed().stream()
              .filter(volume -> Names.nameBeforeQuarantine(volume.volume()).equals(record.volume()))
              .filter(volume ->
                  volume.record().orElseThrow().createdVersion().equals(record.createdVersion()))
              .findFirst();
      if (retained.isEmpty()) return;
      String trashed = retained.get().volume();
      requireUnused(retained.get());
      try (var _ = diffStores.suspend(trashed);
          var _ = diffStores.suspend(record.volume());
          var _ = diffStores.imageStore().lockVolume(trashed)) {
        store.unquarantine(
            trashed,
            record.volume(),
            (before, since) -> {
              ArchiveVolumeMetadata again =
                  before.withQuarantineName(record.volume()).orElseThrow();
              return again
                  .withNewerRecord(signed, record)
                  .withLedger(again.ledger().mergeAfterUndelete(since.ledger()));
            });
      }
      LOG.info("{}: its points were undeleted from {}", record.volume(), trashed);
    }
  }

  // ---- purging

  /** Purges expired volumes, and also unexpired ones while the disk is full. Call regularly. */
  public void purgeExpiredOrIfDiskFull(CatalogView now) {
    for (ArchiveVolumeMetadata volume : all())
      if (context.holdClock().isExpired(volume.deletion().orElseThrow().until())
          && !isUndeleted(volume, now)) delete(volume, "its undelete period has expired");
    purgeOldestIfDiskFull();
  }

  /** Whether an operator undeleted the volume while this archive was offline. */
  private static boolean isUndeleted(ArchiveVolumeMetadata volume, CatalogView now) {
    VolumeRecord record = now.volumes().get(Names.nameBeforeQuarantine(volume.volume()));
    return record != null
        && record.createdVersion().equals(volume.record().orElseThrow().createdVersion());
  }

  /** Purges the oldest deleted data if the disk is full, regardless of what filled it. */
  public void purgeOldestIfDiskFull() {
    try {
      context.dataDirectory().requireSpace(0);
    } catch (NoRedundancyException e) {
      LOG.debug("nothing is purged while disks are missing: {}", e.getMessage());
    } catch (NoSpaceException e) {
      LOG.debug("no deleted volumes are left to purge to free space: {}", e.getMessage());
    } catch (IOException e) {
      LOG.warn("cannot determine whether the disk is full", e);
    }
  }

  /** Purges one deleted volume or point. Returns false if there is none. */
  public boolean purgeForSpace() {
    // Purging a clone frees little space, so it stays recoverable for as long as possible.
    Map<Boolean, List<ArchiveVolumeMetadata>> byMostlyShared =
        all().stream().collect(Collectors.partitioningBy(this::isMostlyShared));
    return deleteFirst(byMostlyShared.get(false))
        || deleteFirst(byMostlyShared.get(true))
        || deleteOldestPoint();
  }

  private boolean isMostlyShared(ArchiveVolumeMetadata volume) {
    ImageStore images = diffStores.imageStore();
    long shared = images.sharedSpace(volume).sharedBytes();
    if (shared == 0) return false;
    try {
      return 2 * shared
          > images.usage(store, volume).fileBytes()
              + diffStores.diffStore(volume.volume()).storedBytes();
    } catch (IOException e) {
      return false;
    }
  }

  private boolean deleteFirst(List<ArchiveVolumeMetadata> volumes) {
    for (ArchiveVolumeMetadata volume : volumes)
      if (delete(volume, "the disk is full")) return true;
    return false;
  }

  private boolean deleteOldestPoint() {
    List<DeletedPoint> deleted = new ArrayList<>();
    for (ArchiveVolumeMetadata volume : store.all())
      volume
          .deletedPoints()
          .forEach((gid, value) -> deleted.add(new DeletedPoint(volume.volume(), gid, value.at())));
    deleted.sort(Comparator.comparing(DeletedPoint::at));
    for (DeletedPoint point : deleted) if (delete(point)) return true;
    return false;
  }

  private record DeletedPoint(String volume, long gid, Instant at) {}

  /**
   * Deletes the image of a deleted point, unless other points need the image. A point between two
   * diffs is kept, because freeing its space requires a merge.
   */
  private boolean delete(DeletedPoint point) {
    try (var _ = deleteLock.acquire()) {
      int before = store.get(point.volume).images().size();
      int after =
          store.updateOrRefuse(point.volume, now -> without(now, point.gid)).images().size();
      if (after >= before) return false;
      diffStores.writeNotesAndPruneFiles(point.volume);
      LOG.info(
          "{}: point {} was permanently deleted because the disk is full", point.volume, point.gid);
      return true;
    } catch (BackstayException | IOException e) {
      LOG.warn("{}: point {} cannot be removed: {}", point.volume, point.gid, e.getMessage());
      return false;
    }
  }

  private ArchiveVolumeMetadata without(ArchiveVolumeMetadata now, long gid)
      throws BackstayException, IOException {
    removal.requireStillNotHeld(now, held -> held == gid);
    // Points behind an unreadable diff may need the image, so leave the decision to retention.
    if (diffStores.diffStore(now.volume()).excludedDiffs().stream()
        .anyMatch(unreadable -> unreadable.diff().to().end() > gid)) return now;
    RestorablePoints restorables = points.restorablePoints(now);
    Set<Long> needed = restorables.imageSerials(otherGid -> otherGid != gid);
    List<ImageRecord> images =
        now.images().stream()
            .filter(image -> image.point().gid() != gid || needed.contains(image.serial()))
            .toList();
    return images.size() == now.images().size()
        ? now
        : DeletePointTask.undelete(now.withImages(images), gid);
  }

  /** Returns false if the volume is in use or already gone. */
  private boolean delete(ArchiveVolumeMetadata volume, String reason) {
    String name = volume.volume();
    try (var _ = deleteLock.acquire()) {
      if (!store.get(name).isDeleted()) return false;
      // Keep the points if their space cannot be freed yet.
      diffStores.requireNotOpening(name);
      store.updateOrRefuse(
          name,
          before -> {
            requireUnused(before);
            return before.withoutPoints();
          });
      diffStores.writeNotesAndPruneFiles(name);
      try (var _ = diffStores.suspend(name)) {
        store.deleteQuarantined(name);
      }
      LOG.info("{}: permanently deleted because {}", name, reason);
      return true;
    } catch (BackstayException | IOException e) {
      LOG.warn("{}: cannot be deleted right now: {}", name, e.getMessage());
      return false;
    }
  }
}
