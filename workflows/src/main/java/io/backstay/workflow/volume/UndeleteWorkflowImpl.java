package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.ApplicationFailure;

/**
 * Writes the record, then adds the volume to its archives and storage server. Each server finds the
 * data that it retained. A rerun completes an interrupted run.
 */
public final class UndeleteWorkflowImpl implements UndeleteWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.ADD_VOLUME);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    UndeletePlan plan =
        steps.runPlanActivity(VolumePlanActivities.class, planner -> planner.planUndelete(input));
    String writing = "write the record of " + plan.volume();
    SignedContent signed =
        steps.call(
            ReservationActivities.class,
            writing,
            catalog -> catalog.adopt(plan.record(), plan.epoch()));
    Result result = steps.withReservation(epoch -> undelete(plan, signed, epoch));
    steps.progressLog().finish();
    return result;
  }

  private Result undelete(UndeletePlan plan, SignedContent signed, long epoch) {
    for (String archive : plan.archives()) add(archive, signed, epoch);
    String storage = plan.record().storage();
    if (plan.record().retired().isPresent())
      return new Result(plan.volume(), plan.archives(), storage, "the volume is retired");
    String error = null;
    try {
      add(storage, signed, epoch);
    } catch (ApplicationFailure refused) {
      if (RunSteps.isSuperseded(refused)) throw refused;
      error =
          refused.getOriginalMessage(); // The volume's device may be gone, but the points have been
      // recovered.
    }
    return new Result(plan.volume(), plan.archives(), storage, error);
  }

  private void add(String server, SignedContent signed, long epoch) {
    OperationRequest request =
        steps.newOperationRequest(
            server, AddVolumeWorkflow.Input.stepName(server), epoch, new Work.AddVolume(signed));
    steps.executeOperation(
        request, "undeleting the volume on " + server, WorkResult.VolumeAdded.class);
  }
}
