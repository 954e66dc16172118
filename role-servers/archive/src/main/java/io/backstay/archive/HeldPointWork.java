package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.archive.images.PointImage;
import io.backstay.archive.points.PointImages;
import io.backstay.model.Hold;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.LedgerEntry;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import java.io.IOException;
import java.util.function.ToLongFunction;

/**
 * Reads a point. The point is protected by a hold from the time the ledger entry is written until
 * the operation finishes (rule X10).
 *
 * @param gid the point to read
 */
record HeldPointWork<W extends Work>(
    RoleParts parts, PointImages points, ToLongFunction<W> gid, Reading<W> reading)
    implements Task<ArchiveVolume, W> {

  interface Reading<W> {
    WorkResult read(RunningOperation operation, PointImage image, W work)
        throws RefusedException, IOException, InterruptedException;
  }

  /** The hold is durable before the first read. */
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, W work)
      throws RefusedException, IOException {
    long wanted = gid.applyAsLong(work);
    points.of(before).require(wanted, work.kind().word());
    return before.hold(
        new Hold(
            start.operation(),
            wanted,
            parts.holdClock().now().plus(ArchiveVolume.HELD_AFTER_PARKING)));
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, W work)
      throws RefusedException, IOException, InterruptedException {
    try (PointImage image = points.open(operation.volume(), gid.applyAsLong(work))) {
      WorkResult result = reading.read(operation, image, work);
      return new Conclusion<>(result, before -> before.release(operation.operation()));
    }
  }

  @Override
  public ArchiveVolume givenUp(ArchiveVolume before, LedgerEntry entry, W work) {
    return before.release(entry.operation());
  }
}
