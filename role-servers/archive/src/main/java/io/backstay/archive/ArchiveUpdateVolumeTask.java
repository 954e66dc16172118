package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.BackstayException;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeResizeCheck;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.server.ServerContext;
import io.backstay.wire.Command;
import java.util.function.Function;

/**
 * Applies a newer record to a volume. If the volume was resized, the archive now accepts images of
 * the new size. Existing points keep their size.
 */
final class ArchiveUpdateVolumeTask<W extends Work.RecordUpdate>
    implements OperationTask<ArchiveVolumeMetadata, W> {
  private final ServerContext context;
  private final Function<VolumeRecord, WorkResult> result;

  /**
   * @param result creates the result of the operation
   */
  ArchiveUpdateVolumeTask(ServerContext context, Function<VolumeRecord, WorkResult> result) {
    this.context = context;
    this.result = result;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, W work) throws BackstayException {
    VolumeRecord record = context.recordVerifier().verify(work.record());
    VolumeResizeCheck.between(before.record().orElseThrow(), record);
    new VolumeResizeCheck(start.volume(), before.newestPointSizeBytes(), record.sizeBytes())
        .requireNoShrink();
    return before;
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(RunningOperation operation, W work)
      throws BackstayException {
    VolumeRecord record = context.recordVerifier().verify(work.record());
    return new Completion<>(
        result.apply(record), before -> before.withNewerRecord(work.record(), record));
  }
}
