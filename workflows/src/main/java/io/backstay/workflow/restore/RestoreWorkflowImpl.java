package io.backstay.workflow.restore;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.wire.GrantCodec;
import io.backstay.workflow.core.RunSteps;

/** Holds the point while the target is written. Does not reserve the volume. */
public final class RestoreWorkflowImpl implements RestoreWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    if (input.needsGrant()) steps.awaitGrant();
    Result result =
        input.needsGrant() ? steps.withSingleUseGrant(() -> restore(input)) : restore(input);
    steps.progressLog().finish();
    return result;
  }

  private Result restore(Input input) {
    RestorePlan plan =
        steps.runPlanActivity(RestorePlanActivities.class, planner -> planner.planRestore(input));
    OperationRequest request =
        steps.newRequestWithHold(plan.archive(), "restore", plan.gid(), work(input, plan));
    String description = "writing %s to %s:%s".formatted(plan.volume(), plan.host(), plan.path());
    var done =
        steps.withPointHold(
            request, () -> steps.executeOperation(request, description, WorkResult.Restored.class));
    return Result.of(input, plan, done);
  }

  private Work work(Input input, RestorePlan plan) {
    return new Work.Restore(
        plan.gid(),
        plan.host(),
        plan.receiver(),
        plan.path(),
        input.overwrite() ? Work.OverwriteMode.OVERWRITE : Work.OverwriteMode.ONLY_EMPTY,
        plan.bytesPerSecondMax(),
        GrantCodec.decode(input.grant()));
  }
}
