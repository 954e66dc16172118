package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolume;
import io.backstay.model.RefusedException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.seam.Time;
import io.backstay.volume.OperationRole.Conclusion;
import io.backstay.volume.RunningOperation;
import io.backstay.volume.Task;
import io.backstay.wire.Command;

/** Stores a new retention policy that an operator signed (rule T1). */
public record SetRetentionWork(Time time, RemovalCheck admission)
    implements Task<ArchiveVolume, Work.SetRetention> {
  @Override
  public ArchiveVolume admit(ArchiveVolume before, Command.Start start, Work.SetRetention set)
      throws RefusedException {
    return admission.using(before, start, "retain", set.target());
  }

  @Override
  public Conclusion<ArchiveVolume> attempt(RunningOperation operation, Work.SetRetention set) {
    return new Conclusion<>(
        new WorkResult.RetentionSet(), before -> before.keeping(set.policy(), time.now()));
  }
}
