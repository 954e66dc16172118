package io.backstay.workflow.replication;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the source and destination of a replication. The choice is recorded in the run's history,
 * so a replay does not repeat it.
 */
@ActivityInterface
public interface ReplicationPlanActivities {
  ReplicatePlan planReplicate(ReplicateWorkflow.Input input);

  SynchronizePlan planSynchronize(SynchronizeWorkflow.Input input);
}
