package io.backstay.workflow.recovery;

import io.backstay.model.HealRequest;
import io.backstay.model.OperationKind;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.SingleOperationRunner;

/** Tells the archive to find and replace its damaged data. */
public final class HealWorkflowImpl implements HealWorkflow {
  private final SingleOperationRunner operation = new SingleOperationRunner(OperationKind.HEAL);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        RecoveryPlanActivities.class,
        planner -> planner.planHeal(input),
        plan -> new HealRequest(plan.from()),
        WorkResult.Healed.class,
        (plan, done) ->
            new Result(
                plan.volume(),
                plan.archive(),
                done.from(),
                done.healed(),
                done.bytesSent(),
                done.seconds()));
  }
}
