package io.backstay.workflow.restore;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.RestoreDrill;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperation;
import io.backstay.workflow.core.WhichPoint;

/** Tells the archive to rehearse a restore of its newest point. */
public final class RestoreDrillWorkflowImpl implements RestoreDrillWorkflow {
  private final SingleOperation operation = new SingleOperation(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planPoint(input.volume(), input.archive(), WhichPoint.NEWEST),
        plan ->
            plan.bucket()
                .<Work>map(use -> new BucketWork.DrillBucketPoint(use.name(), plan.gid()))
                .orElseGet(() -> new RestoreDrill(plan.gid())),
        WorkResult.Drilled.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                plan.copy(),
                done.gid(),
                plan.pointTime(),
                done.ageSeconds(),
                done.bytesCompared(),
                done.seconds()));
  }
}
