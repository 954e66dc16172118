package io.backstay.workflow.dqlite;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the servers that recover a dqlite cluster. The choice is recorded in the run's history,
 * so a replay does not repeat it.
 */
@ActivityInterface
public interface DqliteRecoveryPlanActivities {
  DqliteRecoveryPlan planRecoverDqlite(RecoverDqliteWorkflow.Input input);
}
