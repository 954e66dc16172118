package io.backstay.workflow.retention;

import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;
import java.util.Optional;

/** Deletes the point at the primary archive. */
public final class DeletePointWorkflowImpl implements DeletePointWorkflow {
  private final SingleOperationRunner operation =
      new SingleOperationRunner(OperationKind.DELETE_POINT);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), null),
        _ -> new Work.DeletePoint(input.gid(), Optional.empty()),
        WorkResult.PointDeleted.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                done.gid(),
                done.bytesFreed(),
                done.recoverableUntil().orElse(null)));
  }
}
