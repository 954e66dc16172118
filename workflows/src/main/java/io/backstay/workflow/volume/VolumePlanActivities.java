package io.backstay.workflow.volume;

import io.temporal.activity.ActivityInterface;

/**
 * Chooses the changes to a volume's record, and the servers that need them. The choice is recorded
 * in the run's history, so a replay does not repeat it.
 */
@ActivityInterface
public interface VolumePlanActivities {
  AddVolumePlan planAddVolume(AddVolumeWorkflow.Input input, String run);

  DeleteVolumePlan planDeleteVolume(DeleteVolumeWorkflow.Input input);

  UndeletePlan planUndelete(UndeleteWorkflow.Input input);

  ResizePlan planResize(ResizeWorkflow.Input input);

  SetVolumePlan planSetVolume(SetVolumeWorkflow.Input input);
}
