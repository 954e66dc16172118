package io.backstay.retention;

import io.backstay.images.ArchiveVolume;
import io.backstay.images.Deletion;
import io.backstay.images.Image;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.points.PointImages;
import io.backstay.points.RestorablePoints;
import io.backstay.points.VolumeHistories;
import io.backstay.seam.Guard;
import io.backstay.seam.NoSpaceException;
import io.backstay.server.RoleParts;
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
 * Volumes that an operator cleared. Their points stay for 7 days, so that neither a mistake nor a
 * stolen key destroys them at once (rule U13). Until then, each is a volume of its own, such as
 * "vol0~2026-12-23", whose points can be restored. If the disk fills, the oldest go earlier.
 */
public final class DeletedVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedVolumes.class);

  /** The time that people have to notice that somebody else cleared a volume. */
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
    parts.directory().whenFull(this::deleteOldest);
  }

  // ---- clearing

  /**
   * Puts the volume aside, with all its points. A repeated call changes nothing.
   *
   * @param operation that clears the volume
   * @return what was put aside
   * @throws IOException while somebody reads or holds one of its points
   */
  public ArchiveVolume keep(String volume, String operation) throws RefusedException, IOException {
    Optional<ArchiveVolume> kept = keptBy(operation);
    if (kept.isPresent()) return kept.get();
    Instant now = parts.holdClock().now();
    store.update(volume, before -> before.deletedBy(Deletion.by(operation, now)));
    histories.release(volume);
    String day = now.atOffset(ZoneOffset.UTC).toLocalDate().toString();
    String aside =
        store.putAside(
            volume,
            day,
            before -> {
              requireUnused(before);
              return before.clear();
            });
    // A transfer that had not ended yet may have opened them again.
    histories.renamed(volume);
    LOG.info("{}: cleared; its points stay as {}", volume, aside);
    return store.get(aside);
  }

  /**
   * Refuses to delete a cleared volume for good on the day on which it was cleared. Otherwise,
   * somebody with a stolen key would only need a second command.
   */
  public void refuseTooSoon(ArchiveVolume volume) throws RefusedException {
    if (!volume.isDeleted()) return;
    Instant from = volume.deletion().orElseThrow().at().plus(FOR_GOOD_AFTER);
    if (parts.holdClock().isOver(from)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.LOCKED, "the volume was cleared less than a day ago")
            .attempted("delete %s for good".formatted(volume.volume()))
            .found("that is possible from " + from)
            .next("nothing: if the disk fills, its space is used earlier"));
  }

  /** The volume that this operation put aside. */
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

  /** All that can be brought back, oldest first. */
  private List<ArchiveVolume> all() {
    return store.all().stream()
        .filter(ArchiveVolume::isDeleted)
        .sorted(Comparator.comparing(volume -> volume.deletion().orElseThrow().at()))
        .toList();
  }

  // ---- bringing back

  /**
   * Brings the points of a cleared volume back, if this record belongs to it. That of another
   * volume with the same name has another birth (rule R0).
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
      LOG.info("{}: its points are back, they were kept as {}", record.volume(), aside);
    }
  }

  // ---- deleting for good

  /** Deletes what is old enough, and more while the disk is full. To be called regularly. */
  public void deleteInTime(CatalogView now) {
    for (ArchiveVolume volume : all())
      if (parts.holdClock().isOver(volume.deletion().orElseThrow().until()) && !isBack(volume, now))
        delete(volume, "its time is over");
    makeRoom();
  }

  /** Whether an operator brought the volume back while this archive was away. */
  private static boolean isBack(ArchiveVolume volume, CatalogView now) {
    ProtectionRecord record = now.volumes().get(Names.volumeOf(volume.volume()));
    return record != null && record.born().equals(volume.record().orElseThrow().born());
  }

  /** Deletes the oldest ones if the disk is full now, whoever has filled it. */
  public void makeRoom() {
    try {
      parts.directory().requireRoom(0);
    } catch (NoSpaceException e) {
      LOG.debug("nothing that was cleared is left to make room: {}", e.getMessage());
    } catch (IOException e) {
      LOG.warn("cannot find out if the disk is full", e);
    }
  }

  /** Returns whether there was one. */
  private boolean deleteOldest() {
    for (ArchiveVolume volume : all()) if (delete(volume, "the disk is full")) return true;
    List<DeletedPoint> deleted = new ArrayList<>();
    for (ArchiveVolume volume : store.all())
      volume
          .deletedPoints()
          .forEach((gid, its) -> deleted.add(new DeletedPoint(volume.volume(), gid, its.at())));
    deleted.sort(Comparator.comparing(DeletedPoint::at));
    for (DeletedPoint point : deleted) if (delete(point)) return true;
    return false;
  }

  private record DeletedPoint(String volume, long gid, Instant at) {}

  /**
   * Deletes the image of a deleted point, unless other points need it. A point between two diffs
   * frees no space before they are merged, so it stays.
   */
  private boolean delete(DeletedPoint point) {
    try (var _ = deleting.hold()) {
      int before = store.get(point.volume).images().size();
      int after = store.change(point.volume, now -> without(now, point.gid)).images().size();
      if (after >= before) return false;
      histories.tidy(point.volume);
      LOG.info("{}: point {} is gone for good, because the disk is full", point.volume, point.gid);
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

  /** Returns false if it is in use, or already gone. */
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
      LOG.info("{}: deleted for good, because {}", name, why);
      return true;
    } catch (RefusedException | IOException e) {
      LOG.warn("{}: cannot be deleted now: {}", name, e.getMessage());
      return false;
    }
  }
}
