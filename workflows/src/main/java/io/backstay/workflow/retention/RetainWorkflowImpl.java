package io.backstay.workflow.retention;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperation;

/** Tells the archive to select and remove points. */
public final class RetainWorkflowImpl implements RetainWorkflow {
  private final SingleOperation operation = new SingleOperation(OperationKind.RETAIN);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), input.archive()),
        plan ->
            plan.bucket()
                .<Work>map(
                    bucket -> new BucketWork.RetainInBucket(bucket, Grants.decode(input.grant())))
                .orElseGet(() -> new Work.Retain(Grants.decode(input.grant()))),
        WorkResult.Retained.class,
        (plan, done) ->
            new Result(plan.volume(), plan.copy(), done.kept(), done.removed(), done.seconds()));
  }
}
