package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.ImageRecord;
import io.backstay.archive.points.BranchResolver;
import io.backstay.archive.points.DiffStoreRegistry;
import io.backstay.archive.points.PointResolver;
import io.backstay.archive.points.RestorablePoints;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.operation.SoftDeleteMarker;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Deletes one point of a volume and keeps all others. The point is hidden, but its data is kept for
 * a few days so that it can be undeleted. {@link RetainTask} then removes the data.
 */
public final class DeletePointTask
    implements OperationTask<ArchiveVolumeMetadata, Work.DeletePoint> {
  private final ServerContext context;
  private final DiffStoreRegistry diffStores;
  private final PointResolver points;
  private final RemovalValidator validator;

  public DeletePointTask(
      ServerContext context,
      DiffStoreRegistry diffStores,
      PointResolver points,
      RemovalValidator validator) {
    this.context = context;
    this.diffStores = diffStores;
    this.points = points;
    this.validator = validator;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.DeletePoint delete)
      throws BackstayException, IOException {
    RestorablePoints restorables = points.restorablePoints(before);
    restorables.require(delete.gid(), start.work().kind().externalName());
    if (restorables.newest().orElseThrow().gid() == delete.gid())
      throw ErrorCode.NEWEST_POINT
          .exception("the newest point cannot be deleted")
          .attempted("delete point %d of %s".formatted(delete.gid(), start.volume()))
          .next("create a newer point first, or delete the volume");
    validator.requireNotHeld(before, start, gid -> gid == delete.gid());
    if (BranchResolver.branchBoundaryGids(before, diffStores.diffStore(start.volume()))
        .contains(delete.gid()))
      throw stillNeededError(start, delete.gid(), restorables.newest().orElseThrow());
    requireUnneeded(before, restorables, start, delete.gid());
    return validator.consumeGrant(before, start, "delete-point", Long.toString(delete.gid()));
  }

  /** Refuses if later points still depend on this point's image. */
  private static void requireUnneeded(
      ArchiveVolumeMetadata before,
      RestorablePoints restorables,
      Command.StartOperation start,
      long gid)
      throws BackstayException {
    Optional<ImageRecord> image = imageAt(before, gid);
    if (image.isEmpty()) return;
    Optional<Point> needing = restorables.firstPointNeedingImage(image.get(), gid);
    if (needing.isPresent()) throw stillNeededError(start, gid, needing.get());
  }

  private static BackstayException stillNeededError(
      Command.StartOperation start, long gid, Point by) {
    return ErrorCode.WRONG_STATE
        .exception("later points depend on this one")
        .attempted("delete point %d of %s".formatted(gid, start.volume()))
        .found("point %d depends on it".formatted(by.gid()))
        .next(
            "run 'backstay apply %s --gid %d' to make the dependent point the oldest point"
                .formatted(start.volume(), by.gid()));
  }

  private static Optional<ImageRecord> imageAt(ArchiveVolumeMetadata volume, long gid) {
    return volume.images().stream()
        .filter(image -> image.point().gid() == gid)
        .filter(image -> image.base().snap().isClean())
        .findFirst();
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, Work.DeletePoint delete) throws IOException {
    long gid = delete.gid();
    SoftDeleteMarker deletion =
        SoftDeleteMarker.of(operation.operationId(), context.holdClock().now());
    long bytes =
        points
            .restorablePoints(operation.volume())
            .findIncludingDeleted(gid)
            .map(Point::storedBytes)
            .orElse(0L);
    return new Completion<>(
        new WorkResult.PointDeleted(gid, bytes, Optional.of(deletion.until())),
        before -> {
          // A hold may have been taken since the operation was admitted.
          validator.requireStillNotHeld(before, held -> held == gid);
          Map<Long, SoftDeleteMarker> deleted = new TreeMap<>(before.deletedPoints());
          deleted.put(gid, deletion);
          return before.withDeletedPoints(deleted);
        });
  }

  /**
   * Undeletes a point.
   *
   * @throws BackstayException {@code not-found} if there is no such deleted point
   */
  public static ArchiveVolumeMetadata undelete(ArchiveVolumeMetadata before, long gid)
      throws BackstayException {
    Map<Long, SoftDeleteMarker> deleted = new TreeMap<>(before.deletedPoints());
    if (deleted.remove(gid) != null) return before.withDeletedPoints(deleted);
    throw ErrorCode.NOT_FOUND
        .exception("there is no deleted point %d to undelete".formatted(gid))
        .attempted("undelete point %d of %s".formatted(gid, before.volume()))
        .found("deleted points: " + deleted.keySet())
        .next("to list everything that can be undeleted: backstay volume list --deleted");
  }
}
