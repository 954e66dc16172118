package io.backstay.workflow.restore;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the restore point and the archive that a restore reads. The choice is recorded in the
 * run's history, so a replay does not repeat it.
 */
@ActivityInterface
public interface RestorePlanActivities {
  RestorePlan planRestore(RestoreWorkflow.Input input);

  RestoreSourcePlan planRestoreSource(RestoreSourceWorkflow.Input input);
}
