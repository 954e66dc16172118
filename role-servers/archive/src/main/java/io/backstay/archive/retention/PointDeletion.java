package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.Image;
import io.backstay.archive.points.Branches;
import io.backstay.archive.points.PointImages;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.archive.points.VolumeHistories;
import io.backstay.model.Point;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.Deletion;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Deletes one point of a volume and keeps all others. The point is hidden, but its data is kept for
 * a few days so that it can be undeleted (rule U13). {@link RetainWork} then removes the data.
 */
public final class PointDeletion implements Task<ArchiveVolume, Work.DeletePoint> {
  private final RoleParts parts;
  private final VolumeHistories histories;
  private final PointImages points;
  private final RemovalCheck admission;

  public PointDeletion(
      RoleParts parts, VolumeHistories histories, PointImages points, RemovalCheck admission) {
    this.parts = parts;
    this.histories = histories;
    this.points = points;
    this.admission = admission;
  }

  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.DeletePoint delete)
      throws RefusedException, IOException {
    RestorablePoints restorables = points.of(before);
    restorables.require(delete.gid(), start.work().kind().word());
    if (restorables.newest().orElseThrow().gid() == delete.gid())
      throw new RefusedException(
          Refusal.of(RefusalCode.NEWEST_POINT, "the newest point cannot be deleted")
              .attempted("delete point %d of %s".formatted(delete.gid(), start.volume()))
              .next("create a newer point first, or delete the volume"));
    admission.refuseHeld(before, start, gid -> gid == delete.gid());
    if (Branches.hashBackupGids(before, histories.of(start.volume())).contains(delete.gid()))
      throw needed(start, delete.gid(), restorables.newest().orElseThrow());
    refuseNeeded(before, restorables, start, delete.gid());
    return admission.using(before, start, "delete-point", Long.toString(delete.gid()));
  }

  /** Refuses if later points still depend on this point's image. */
  private static void refuseNeeded(
      ArchiveVolume before, RestorablePoints restorables, Command.Start start, long gid)
      throws RefusedException {
    Optional<Image> image = imageAt(before, gid);
    if (image.isEmpty()) return;
    Optional<Point> needing = restorables.firstNeeding(image.get(), gid);
    if (needing.isPresent()) throw needed(start, gid, needing.get());
  }

  private static RefusedException needed(Command.Start start, long gid, Point by) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "later points depend on this one")
            .attempted("delete point %d of %s".formatted(gid, start.volume()))
            .found("point %d depends on it".formatted(by.gid()))
            .next(
                "run 'backstay apply %s --gid %d' to make the dependent point the oldest point"
                    .formatted(start.volume(), by.gid())));
  }

  private static Optional<Image> imageAt(ArchiveVolume volume, long gid) {
    return volume.images().stream()
        .filter(image -> image.point().gid() == gid)
        .filter(image -> image.base().snap().isClean())
        .findFirst();
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.DeletePoint delete)
      throws IOException {
    long gid = delete.gid();
    Deletion deletion = Deletion.by(operation.operation(), parts.holdClock().now());
    long bytes = points.of(operation.volume()).find(gid).map(Point::storedBytes).orElse(0L);
    return new Conclusion<>(
        new WorkResult.PointDeleted(gid, bytes, Optional.of(deletion.until())),
        before -> {
          // A hold may have been taken since the operation was admitted.
          admission.requireFree(before, held -> held == gid);
          Map<Long, Deletion> deleted = new TreeMap<>(before.deletedPoints());
          deleted.put(gid, deletion);
          return before.withDeletedPoints(deleted);
        });
  }

  /**
   * Undeletes a point.
   *
   * @throws RefusedException {@code not-found} if there is no such deleted point
   */
  public static ArchiveVolume undo(ArchiveVolume before, long gid) throws RefusedException {
    Map<Long, Deletion> deleted = new TreeMap<>(before.deletedPoints());
    if (deleted.remove(gid) != null) return before.withDeletedPoints(deleted);
    throw new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "there is no deleted point %d to undelete".formatted(gid))
            .attempted("undelete point %d of %s".formatted(gid, before.volume()))
            .found("deleted points: " + deleted.keySet())
            .next("to list everything that can be undeleted: backstay volume list --deleted"));
  }
}
