package io.backstay.workflow.standby;

import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.StandbyServer;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.ApplicationFailure;
import java.util.Optional;

/**
 * To add: write the record, add the volume at the standby, notify the target. To remove: delete the
 * volume at the standby, write the record, notify the target. An interrupted run can be completed
 * by rerunning it.
 */
public final class ChangeStandbyWorkflowImpl implements ChangeStandbyWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SET_VOLUME);

  private boolean named;

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    if (input.needsGrant()) steps.awaitGrant();
    Result result;
    try {
      result =
          steps.withReservation(epoch -> input.remove() ? remove(input, epoch) : add(input, epoch));
    } catch (ApplicationFailure refused) {
      if (named && !RunSteps.isSuperseded(refused)) forget(input);
      throw refused;
    }
    steps.progressLog().finish();
    return result;
  }

  private Result add(Input input, long epoch) {
    StandbyPlan plan =
        steps.runPlanActivity(StandbyPlanActivities.class, planner -> planner.planStandby(input));
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    named = !plan.existsAtStandby();
    if (!plan.existsAtStandby()) {
      String server = input.storage();
      var request =
          steps.newOperationRequest(server, "add/" + server, epoch, new Work.AddVolume(signed));
      steps.executeOperation(
          request, "adding the volume on " + server, WorkResult.VolumeAdded.class);
    }
    named = false;
    steps.sendVolumeRecord(plan.record().storage(), epoch, signed);
    return Result.of(plan, plan.record().findStandby(plan.storage()).map(StandbyServer::device));
  }

  private Result remove(Input input, long epoch) {
    StandbyPlan plan =
        steps.runPlanActivity(StandbyPlanActivities.class, planner -> planner.planStandby(input));
    Optional<String> data = Optional.empty();
    if (plan.existsAtStandby()) {
      String server = input.storage();
      var work = new Work.DeleteVolume(Optional.empty());
      var request = steps.newOperationRequest(server, "delete/" + server, epoch, work);
      data =
          steps
              .executeOperation(
                  request, "deleting the volume on " + server, WorkResult.VolumeDeleted.class)
              .data();
    }
    steps.sendVolumeRecord(
        plan.record().storage(), epoch, steps.writeVolumeRecord(epoch, plan.record()));
    return Result.of(plan, data);
  }

  /** Removes the standby from the record after the standby has refused the volume. */
  private void forget(Input input) {
    Input gone = new Input(input.volume(), input.storage(), null, true, true);
    steps.withReservation(epoch ->
        steps.writeVolumeRecord(
            epoch,
            steps
                .runPlanActivity(StandbyPlanActivities.class, planner -> planner.planStandby(gone))
                .record()));
  }
}
