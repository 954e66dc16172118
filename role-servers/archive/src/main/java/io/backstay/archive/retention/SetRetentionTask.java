package io.backstay.archive.retention;

import io.backstay.archive.images.ArchiveVolumeMetadata;
import io.backstay.model.BackstayException;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.operation.OperationHandler.Completion;
import io.backstay.operation.OperationTask;
import io.backstay.operation.RunningOperation;
import io.backstay.platform.Env;
import io.backstay.wire.Command;

/** Stores a new retention policy that an operator signed. */
public final class SetRetentionTask
    implements OperationTask<ArchiveVolumeMetadata, Work.SetRetention> {
  private final Env env;
  private final RemovalValidator validator;

  public SetRetentionTask(Env env, RemovalValidator validator) {
    this.env = env;
    this.validator = validator;
  }

  @Override
  public ArchiveVolumeMetadata admit(
      ArchiveVolumeMetadata before, Command.StartOperation start, Work.SetRetention set)
      throws BackstayException {
    return validator.consumeGrant(before, start, "retain", set.grantTarget());
  }

  @Override
  public Completion<ArchiveVolumeMetadata> attempt(
      RunningOperation operation, Work.SetRetention set) {
    return new Completion<>(
        new WorkResult.RetentionSet(),
        before -> {
          ArchiveVolumeMetadata after = before.withOwnRetentionPolicy(set.policy(), env.now());
          return set.acknowledgesAlert() ? after : after.withAcknowledgementOf(before);
        });
  }
}
