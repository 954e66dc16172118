package io.backstay.workflow.batch;

import io.backstay.policy.ForEachPlan;
import io.temporal.activity.ActivityInterface;

/**
 * Chooses the volumes of a batch, and the run for each. The choice is recorded in the run's
 * history, so a replay does not repeat it.
 */
@ActivityInterface
public interface ForEachVolumePlanActivities {
  ForEachPlan planForEachVolume(ForEachVolumeWorkflow.Input input);
}
