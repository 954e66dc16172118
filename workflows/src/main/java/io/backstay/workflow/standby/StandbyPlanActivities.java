package io.backstay.workflow.standby;

import io.backstay.workflow.backup.FullBackupPlan;
import io.temporal.activity.ActivityInterface;

/**
 * Chooses the changes to a volume's standby and target. The choice is recorded in the run's
 * history, so a replay does not repeat it.
 */
@ActivityInterface
public interface StandbyPlanActivities {
  StandbyPlan planStandby(ChangeStandbyWorkflow.Input input);

  SwitchTargetPlan planSwitchTarget(SwitchTargetWorkflow.Input input, SwitchTargetPlan.Step step);

  /** Plans a backup from the standby that will become the target. */
  FullBackupPlan planSuccessorBackup(SwitchTargetWorkflow.Input input);
}
