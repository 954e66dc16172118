package io.backstay.workflow.restore;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.core.RunSteps;

/** Holds the point while the target is written. Does not reserve the volume (rule K2). */
public final class RestoreWorkflowImpl implements RestoreWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESTORE);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    if (input.needsGrant()) steps.awaitGrant();
    Result result = input.needsGrant() ? steps.once(() -> restore(input)) : restore(input);
    steps.notes().over();
    return result;
  }

  private Result restore(Input input) {
    RestorePlan plan =
        steps.plan(RestorePlanActivities.class, planner -> planner.planRestore(input));
    Order order = steps.orderHolding(plan.archive(), "restore", plan.gid(), work(input, plan));
    String doing = "writing %s to %s:%s".formatted(plan.volume(), plan.node(), plan.path());
    var done = steps.holding(order, () -> steps.carryOut(order, doing, WorkResult.Restored.class));
    return Result.of(input, plan, done);
  }

  private Work work(Input input, RestorePlan plan) {
    return new Work.Restore(
        plan.gid(),
        plan.node(),
        plan.receiver(),
        plan.path(),
        input.overwrite() ? Work.Overwrite.OVERWRITE : Work.Overwrite.ONLY_EMPTY,
        plan.bytesPerSecondMax(),
        Grants.decode(input.grant()));
  }
}
