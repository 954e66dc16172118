package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;

/**
 * Under a reservation, writes the new record and applies it at the storage server. Nothing is
 * rolled back: a rerun completes an interrupted run.
 */
public final class SetVolumeWorkflowImpl implements SetVolumeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SET_VOLUME);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    Result result = steps.withReservation(epoch -> set(input, epoch));
    steps.progressLog().finish();
    return result;
  }

  private Result set(Input input, long epoch) {
    SetVolumePlan plan =
        steps.runPlanActivity(VolumePlanActivities.class, planner -> planner.planSetVolume(input));
    if (!plan.known()) writeAndSendRecord(plan, epoch);
    return new Result(plan.volume(), plan.record().version(), plan.changes());
  }

  private void writeAndSendRecord(SetVolumePlan plan, long epoch) {
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    // Notify the new storage server last: if it has the record, a rerun assumes the work is done.
    for (String server : plan.recipients()) steps.sendVolumeRecord(server, epoch, signed);
    if (plan.isNewThere()) {
      OperationRequest add =
          steps.newOperationRequest(
              plan.server(), "add/" + plan.server(), epoch, new Work.AddVolume(signed));
      steps.executeOperation(
          add,
          "adding %s at %s".formatted(plan.volume(), plan.server()),
          WorkResult.VolumeAdded.class);
      return;
    }
    OperationRequest request =
        steps.newOperationRequest(
            plan.server(), "set-volume/" + plan.server(), epoch, new Work.SetVolume(signed));
    String description =
        "changing the settings of %s on %s".formatted(plan.volume(), plan.server());
    steps.executeOperation(request, description, WorkResult.VolumeSet.class);
  }
}
