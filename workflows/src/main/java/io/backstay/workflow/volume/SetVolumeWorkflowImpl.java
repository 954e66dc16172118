package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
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
    steps.begin(input);
    Result result = steps.reserved(epoch -> set(input, epoch));
    steps.notes().over();
    return result;
  }

  private Result set(Input input, long epoch) {
    SetVolumePlan plan =
        steps.plan(VolumePlanActivities.class, planner -> planner.planSetVolume(input));
    if (!plan.known()) writeAndTell(plan, epoch);
    return new Result(plan.volume(), plan.record().version(), plan.changes());
  }

  private void writeAndTell(SetVolumePlan plan, long epoch) {
    Signed signed = steps.writeRecord(epoch, plan.record());
    // Notify the new storage server last: if it has the record, a rerun assumes the work is done.
    for (String server : plan.told()) steps.tell(server, epoch, signed);
    if (plan.isNewThere()) {
      Order add =
          steps.order(plan.server(), "add/" + plan.server(), epoch, new Work.AddVolume(signed));
      steps.carryOut(
          add,
          "adding %s at %s".formatted(plan.volume(), plan.server()),
          WorkResult.VolumeAdded.class);
      return;
    }
    Order order =
        steps.order(
            plan.server(), "set-volume/" + plan.server(), epoch, new Work.SetVolume(signed));
    String doing = "changing the settings of %s on %s".formatted(plan.volume(), plan.server());
    steps.carryOut(order, doing, WorkResult.VolumeSet.class);
  }
}
