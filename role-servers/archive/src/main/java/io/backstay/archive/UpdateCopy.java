package io.backstay.archive;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusedException;
import io.backstay.model.SizeChange;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.server.RoleParts;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;
import java.util.function.Function;

/**
 * Applies a newer record to a volume. If the volume was resized, the archive now accepts images of
 * the new size. Existing points keep their size (rule L9).
 *
 * @param result creates the result of the operation
 */
record UpdateCopy<W extends Work.NewRecord>(
    RoleParts parts, Function<ProtectionRecord, WorkResult> result)
    implements Task<ArchiveVolume, W> {
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, W work)
      throws RefusedException {
    ProtectionRecord record = parts.records().check(work.record());
    SizeChange.between(before.record().orElseThrow(), record);
    new SizeChange(start.volume(), before.newestBytes(), record.sizeBytes()).requireGrowth();
    return before;
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, W work)
      throws RefusedException {
    ProtectionRecord record = parts.records().check(work.record());
    return new Conclusion<>(result.apply(record), before -> before.under(work.record(), record));
  }
}
