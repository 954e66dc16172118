package io.backstay.workflow.verification;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.ChosenPoint;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;

/** Tells the archive to read and compare the point. */
public final class VerifyRestoreWorkflowImpl implements VerifyRestoreWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.VERIFY);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planPoint(input.volume(), input.archive(), input.pointSelector()),
        plan ->
            plan.bucket()
                .<Work>map(use -> new BucketWork.VerifyBucketPoint(use.name(), plan.gid()))
                .orElseGet(() -> new Work.Verify(plan.gid(), 0)),
        WorkResult.Verified.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                done.gid(),
                done.bytesCompared(),
                done.seconds(),
                plan.pointTime(),
                plan.gap().map(ChosenPoint.GapToRequestedTime::seconds).orElse(null),
                plan.gap().map(ChosenPoint.GapToRequestedTime::evidence).orElse(null)));
  }
}
