package io.backstay.workflow.retention;

import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;
import java.util.Optional;

/** Makes the selected point the oldest point. */
public final class ApplyWorkflowImpl implements ApplyWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.APPLY);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planPoint(input.volume(), input.archive(), input.pointSelector()),
        plan -> new Work.Apply(plan.gid(), Optional.empty()),
        WorkResult.Applied.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                done.gid(),
                plan.archive(),
                done.diffs(),
                done.pointsDestroyed(),
                done.bytesFreed(),
                done.seconds()));
  }
}
