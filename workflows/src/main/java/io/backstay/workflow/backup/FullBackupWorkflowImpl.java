package io.backstay.workflow.backup;

import io.backstay.model.OperationKind;
import io.backstay.workflow.backup.BackupSteps.TransferResult;
import io.backstay.workflow.core.RunSteps;

/** Sends the whole volume to an archive. */
public final class FullBackupWorkflowImpl implements FullBackupWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.FULL_BACKUP);
  private final BackupSteps backup = new BackupSteps(steps, OperationKind.FULL_BACKUP);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    TransferResult transfer =
        backup.runWithRestarts(() -> {
          // The volume is reserved only for the transfer, and released before the wait.
          TransferResult sent =
              steps.withReservation(epoch -> {
                FullBackupPlan plan =
                    steps.runPlanActivity(
                        BackupPlanActivities.class, planner -> planner.planFullBackup(input));
                backup.growToSourceSize(plan, epoch);
                return backup.transfer(plan, epoch);
              });
          return backup.awaitRestorable(sent);
        });
    backup.startReplications(input.volume(), transfer.plan().archive(), transfer.plan().replicas());
    steps.progressLog().finish();
    return Result.of(input.volume(), transfer.result());
  }
}
