package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.pool.NoRedundancyException;
import io.backstay.seam.Guard;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.VolumeStore;
import io.backstay.wire.CatalogView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Volumes that an operator has cleared. Their points are kept for 7 days, so that neither a mistake
 * nor a stolen key can destroy them immediately (rule U13). During that time, each exists under a
 * new name, such as "vol0~2026-12-23", and its points can be restored. If the disk fills up, the
 * oldest cleared volumes are purged early.
 */
public final class DeletedVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedVolumes.class);

  /** Minimum time before a purge, so operators can notice that someone else cleared a volume. */
  private static final Duration FOR_GOOD_AFTER = Duration.ofDays(1);

  private final RoleParts parts;
  private final VolumeStore<ArchiveVolume> store;
  private final VolumeHistories histories;
  private final PointImages points;
  private final RemovalCheck removal;
  private final Guard deleting = new Guard();

  public DeletedVolumes(
      RoleParts parts,
      VolumeStore<ArchiveVolume> store,
      VolumeHistories histories,
      PointImages points) {
    this.parts = parts;
    this.store = store;
    this.histories = histories;
    this.points = points;
    this.removal = new RemovalCheck(parts);
    parts.data().whenFull(this::deleteOldest);
  }

  // ---- clearing

  /**
   * Renames the volume, keeping all its points. Idempotent.
   *
   * @param operation the operation that clears the volume
   * @return the renamed volume
   * @throws IOException while one of its points is being read or is held
   */
  public ArchiveVolume keep(String volume, String operation) throws RefusedException, IOException {
    Optional<ArchiveVolume> kept = keptBy(operation);
    if (kept.isPresent()) return kept.get();
    Instant now = parts.holdClock().now();
    store.update(volume, before -> before.deletedBy(Deletion.by(operation, now)));
    histories.release(volume);
    String day = now.atOffset(ZoneOffset.UTC).toLocalDate().toString();
    String aside =
        store.setAside(
            volume,
            day,
            before -> {
              requireUnused(before);
              return before.clear();
            });
    // A transfer that was still running may have reopened the diffs.
    histories.renamed(volume);
    LOG.info("{}: cleared; its points are kept as {}", volume, aside);
    return store.get(aside);
  }

  /**
   * Refuses to purge a volume within a day of clearing it. Otherwise, an attacker with a stolen key
   * could destroy the volume with just one more command.
   */
  public void refuseTooSoon(ArchiveVolume volume) throws RefusedException {
    if (!volume.isDeleted()) return;
    Instant from = volume.deletion().orElseThrow().at().plus(FOR_GOOD_AFTER);
    if (parts.holdClock().isOver(from)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.LOCKED, "the volume was cleared less than a day ago")
            .attempted("delete %s for good".formatted(volume.volume()))
            .found("it can be purged after " + from)
            .next("no action needed; the space is reclaimed sooner if the disk fills up"));
  }

  /** The volume that this operation cleared and renamed. */
  public Optional<ArchiveVolume> keptBy(String operation) {
    return all().stream()
        .filter(volume -> volume.deletion().orElseThrow().operation().equals(operation))
        .findFirst();
  }

  private void requireUnused(ArchiveVolume volume) throws IOException {
    removal.requireFree(RemovalCheck.withoutReplicas(volume), gid -> true);
    if (points.open().oldestRead(volume.volume()).isPresent())
      throw new IOException("a point of %s is being read".formatted(volume.volume()));
  }

  /** All volumes that can be undeleted, oldest first. */
  private List<ArchiveVolume> all() {
    return store.all().stream()
        .filter(ArchiveVolume::isDeleted)
        .sorted(Comparator.comparing(volume -> volume.deletion().orElseThrow().at()))
        .toList();
  }

  // ---- undeleting

  /**
   * Undeletes a cleared volume's points if the record belongs to that volume. A different volume
   * with the same name has a different {@code born} value (rule R0).
   */
  public void bringBack(Signed signed, ProtectionRecord record) throws IOException {
    try (var _ = deleting.hold()) {
      Optional<ArchiveVolume> kept =
          all().reversed().stream()
              .filter(volume -> Names.volumeOf(volume.volume()).equals(record.volume()))
              .filter(volume -> volume.record().orElseThrow().born().equals(record.born()))
              .findFirst();
      if (kept.isEmpty()) return;
      String aside = kept.get().volume();
      requireUnused(kept.get());
      histories.release(aside);
      histories.release(record.volume());
      store.bringBack(
          aside,
          record.volume(),
          (before, since) -> {
            ArchiveVolume again = before.named(record.volume()).orElseThrow();
            return again.under(signed, record).with(again.ledger().broughtBack(since.ledger()));
          });
      histories.renamed(aside);
      LOG.info("{}: its points were undeleted from {}", record.volume(), aside);
    }
  }

  // ---- purging

  /** Purges expired volumes, and also unexpired ones while the disk is full. Call regularly. */
  public void deleteInTime(CatalogView now) {
    for (ArchiveVolume volume : all())
      if (parts.holdClock().isOver(volume.deletion().orElseThrow().until()) && !isBack(volume, now))
        delete(volume, "its undelete period has expired");
    makeRoom();
  }

  /** Whether an operator undeleted the volume while this archive was offline. */
  private static boolean isBack(ArchiveVolume volume, CatalogView now) {
    ProtectionRecord record = now.volumes().get(Names.volumeOf(volume.volume()));
    return record != null && record.born().equals(volume.record().orElseThrow().born());
  }

  /** Purges the oldest deleted data if the disk is full, regardless of what filled it. */
  public void makeRoom() {
    try {
      parts.data().requireRoom(0);
    } catch (NoRedundancyException e) {
      LOG.debug("nothing is purged while disks are missing: {}", e.getMessage());
    } catch (NoSpaceException e) {
      LOG.debug("no cleared volumes are left to purge to free space: {}", e.getMessage());
    } catch (IOException e) {
      LOG.warn("cannot determine whether the disk is full", e);
    }
  }

  /** Returns whether there was anything to delete. */
  private boolean deleteOldest() {
    for (ArchiveVolume volume : all()) if (delete(volume, "the disk is full")) return true;
    List<DeletedPoint> deleted = new ArrayList<>();
    for (ArchiveVolume volume : store.all())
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
    try (var _ = deleting.hold()) {
      int before = store.get(point.volume).images().size();
      int after = store.change(point.volume, now -> without(now, point.gid)).images().size();
      if (after >= before) return false;
      histories.tidy(point.volume);
      LOG.info(
          "{}: point {} was permanently deleted because the disk is full", point.volume, point.gid);
      return true;
    } catch (RefusedException | IOException e) {
      LOG.warn("{}: point {} cannot be removed: {}", point.volume, point.gid, e.getMessage());
      return false;
    }
  }

  private ArchiveVolume without(ArchiveVolume now, long gid) throws RefusedException, IOException {
    removal.requireFree(now, held -> held == gid);
    RestorablePoints restorables = points.of(now);
    Set<Long> needed = restorables.images(one -> one != gid);
    List<Image> images =
        now.images().stream()
            .filter(image -> image.point().gid() != gid || needed.contains(image.serial()))
            .toList();
    return images.size() == now.images().size() ? now : PointDeletion.undo(now.with(images), gid);
  }

  /** Returns false if the volume is in use or already gone. */
  private boolean delete(ArchiveVolume volume, String why) {
    String name = volume.volume();
    try (var _ = deleting.hold()) {
      if (!store.get(name).isDeleted()) return false;
      store.change(
          name,
          before -> {
            requireUnused(before);
            return before.clear();
          });
      histories.tidy(name);
      histories.release(name);
      store.delete(name);
      LOG.info("{}: permanently deleted because {}", name, why);
      return true;
    } catch (RefusedException | IOException e) {
      LOG.warn("{}: cannot be deleted right now: {}", name, e.getMessage());
      return false;
    }
  }
}
