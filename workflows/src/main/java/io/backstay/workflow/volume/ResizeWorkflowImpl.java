package io.backstay.workflow.volume;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;

/**
 * Under a reservation, writes the new record and applies it at the archives, then at the storage
 * server. Nothing is rolled back: an interrupted resize is harmless, and the next run completes or
 * reverts it.
 */
public final class ResizeWorkflowImpl implements ResizeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESIZE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    Result result = steps.withReservation(epoch -> resize(input, epoch));
    steps.progressLog().finish();
    return result;
  }

  private Result resize(Input input, long epoch) {
    ResizePlan plan =
        steps.runPlanActivity(VolumePlanActivities.class, planner -> planner.planResize(input));
    new ResizeSteps(steps).run(plan, "resize", epoch);
    return new Result(plan.volume(), plan.record().sizeBytes(), plan.formerBytes());
  }
}
