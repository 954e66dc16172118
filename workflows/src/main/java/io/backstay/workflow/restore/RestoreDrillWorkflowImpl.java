package io.backstay.workflow.restore;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.core.SingleOperationRunner;

/** Tells the archive to rehearse a restore of its newest point. */
public final class RestoreDrillWorkflowImpl implements RestoreDrillWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planPoint(input.volume(), input.archive(), PointSelector.NEWEST),
        plan ->
            plan.bucket()
                .<Work>map(use -> new BucketWork.DrillBucketPoint(use.name(), plan.gid()))
                .orElseGet(() -> new RestoreDrillRequest(plan.gid())),
        WorkResult.Drilled.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                plan.bucketOrArchiveName(),
                done.gid(),
                plan.pointTime(),
                done.ageSeconds(),
                done.bytesCompared(),
                done.seconds()));
  }
}
