package io.backstay.workflow.retention;

import io.backstay.model.BucketWork;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;

/** Tells the archive to select and remove points. */
public final class RetainWorkflowImpl implements RetainWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.RETAIN);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), input.archive()),
        plan ->
            plan.bucket()
                .<Work>map(bucket ->
                    new BucketWork.RetainInBucket(bucket, GrantCodec.decode(input.grant())))
                .orElseGet(() -> new Work.Retain(GrantCodec.decode(input.grant()))),
        WorkResult.Retained.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                plan.bucketOrArchiveName(),
                done.kept(),
                done.removed(),
                done.seconds()));
  }
}
