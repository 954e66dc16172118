package io.backstay.workflow.verification;

import io.backstay.model.OperationKind;
import io.backstay.model.VerifySourceRequest;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.PointPlanActivities;
import io.backstay.workflow.core.RateParser;
import io.backstay.workflow.core.SingleOperationRunner;

/** Tells the archive to compare its newest points with the source. */
public final class VerifySourceWorkflowImpl implements VerifySourceWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.VERIFY);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        PointPlanActivities.class,
        planner -> planner.planArchive(input.volume(), input.archive()),
        plan -> new VerifySourceRequest(RateParser.parse(input.rateLimit())),
        WorkResult.SourceVerified.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                done.gid(),
                plan.archive(),
                done.proven(),
                done.bytesCompared(),
                done.seconds(),
                done.time(),
                done.reason().orElse(null)));
  }
}
