package io.backstay.workflow.placement;

import io.backstay.policy.ForEachPlan;
import io.temporal.activity.ActivityInterface;

/**
 * Chooses which servers hold the copies of a volume. The choice is recorded in the run's history,
 * so a replay does not repeat it.
 */
@ActivityInterface
public interface PlacementPlanActivities {
  ForEachPlan planDrain(DrainWorkflow.Input input);

  DrainPlan planDrainVolume(DrainVolumeWorkflow.Input input);

  NewCopiesPlan planNewCopies(NewCopiesWorkflow.Input input);

  NewCopyPlan planNewCopy(NewCopyWorkflow.Input input);

  ChangePrimaryPlan planChangePrimary(ChangePrimaryWorkflow.Input input);
}
