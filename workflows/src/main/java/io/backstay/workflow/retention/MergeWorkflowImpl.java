package io.backstay.workflow.retention;

import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.SingleOperationRunner;
import java.util.Optional;

/** Merges the diffs at the archive. */
public final class MergeWorkflowImpl implements MergeWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.MERGE);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), input.archive()),
        _ -> new Work.Merge(input.fromGid(), input.toGid(), Optional.empty()),
        WorkResult.Merged.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                input.fromGid(),
                input.toGid(),
                plan.archive(),
                done.diffsBefore(),
                done.diffsAfter(),
                done.bytesBefore(),
                done.bytesAfter(),
                done.pointsDestroyed(),
                done.seconds()));
  }
}
