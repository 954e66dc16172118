package io.backstay.workflow.retention;

import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;

/** Sends the policy to the archive. */
public final class SetRetentionWorkflowImpl implements SetRetentionWorkflow {
  private final SingleOperationRunner operation =
      new SingleOperationRunner(OperationKind.SET_RETENTION);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), input.archive()),
        plan -> plan.bucket().<Work>map(input::bucketWork).orElseGet(input::archiveWork),
        WorkResult.RetentionSet.class,
        (plan, done) -> new Result(plan.volume(), plan.bucketOrArchiveName()));
  }
}
