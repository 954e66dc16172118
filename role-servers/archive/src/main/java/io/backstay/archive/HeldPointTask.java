package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointResolver;
import io.backstay.model.BackstayException;
import io.backstay.model.Hold;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.LedgerEntry;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.function.ToLongFunction;

/**
 * Reads a point. The point is protected by a hold from the time the ledger entry is written until
 * the operation finishes.
 */
final class HeldPointTask<W extends Work> implements OperationTask<ArchiveVolumeMetadata, W> {
  private final ServerContext context;
  private final PointResolver points;
  private final ToLongFunction<W> gid;
  private final ReadAction<W> action;

  /**
   * @param gid the point to read
   */
  HeldPointTask(
      ServerContext context, PointResolver points, ToLongFunction<W> gid, ReadAction<W> action) {
    this.context = context;
    this.points = points;
    this.gid = gid;
    this.action = action;
  }

  interface ReadAction<W> {
    WorkResult read(RunningOperation operation, PointImage image, W work)
        throws BackstayException, IOException, InterruptedException;
  }

  /** The hold is durable before the first read. */
  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, W work)
      throws BackstayException, IOException {
    long wanted = gid.applyAsLong(work);
    points.restorablePoints(before).require(wanted, work.kind().externalName());
    return before.withHold(
        new Hold(
            start.operation(),
            wanted,
            context.holdClock().now().plus(ArchiveVolumeMetadata.HOLD_AFTER_PARKING)));
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, W work)
      throws BackstayException, IOException, InterruptedException {
    try (PointImage image = points.open(operation.volume(), gid.applyAsLong(work))) {
      WorkResult result = action.read(operation, image, work);
      return new Completion<>(result, before -> before.withoutHold(operation.operationId()));
    }
  }

  @Override
  public ArchiveVolumeMetadata metadataAfterAbort(
      ArchiveVolumeMetadata before, LedgerEntry entry, W work) {
    return before.withoutHold(entry.operation());
  }
}
