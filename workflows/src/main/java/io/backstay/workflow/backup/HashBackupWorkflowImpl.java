package io.backstay.workflow.backup;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.workflow.backup.BackupSteps.TransferResult;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.Workflow;

/** Sends the ranges that differ from the archive's newest point. */
public final class HashBackupWorkflowImpl implements HashBackupWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.HASH_BACKUP);
  private final BackupSteps backup = new BackupSteps(steps, OperationKind.HASH_BACKUP);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    try {
      TransferResult transfer =
          backup.runWithRestarts(() -> {
            // The volume is reserved only for the transfer, and released before the wait.
            TransferResult sent =
                steps.withReservation(epoch -> {
                  FullBackupPlan plan =
                      steps.runPlanActivity(
                          BackupPlanActivities.class, planner -> planner.planHashBackup(input));
                  backup.growToSourceSize(plan, epoch);
                  return backup.transfer(plan, epoch);
                });
            return backup.awaitRestorable(sent);
          });
      backup.startReplications(
          input.volume(), transfer.plan().archive(), transfer.plan().replicas());
      steps.progressLog().finish();
      return Result.of(input.volume(), transfer.result());
    } catch (ApplicationFailure e) {
      // An operator who asks for a backup is told why there is none. A schedule or a recovery
      // only needs the volume to be protected, so for them this is not a failure.
      boolean isChild = Workflow.getInfo().getParentWorkflowId().isPresent();
      if (!isChild || !ApplicationFailures.hasCode(e, ErrorCode.LOG_INTACT)) throw e;
      steps.progressLog().finish();
      return new Result(input.volume(), null, null, 0, 0, 0, true);
    }
  }
}
