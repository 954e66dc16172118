package io.backstay.workflow.recovery;

import io.backstay.model.Heal;
import io.backstay.model.OperationKind;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.SingleOperation;

/** Tells the archive to find and replace its damaged data. */
public final class HealWorkflowImpl implements HealWorkflow {
  private final SingleOperation operation = new SingleOperation(OperationKind.HEAL);

  @Override
  public Result run(Input input) {
    return operation.run(
        input,
        RecoveryActivities.class,
        planner -> planner.planHeal(input),
        plan -> new Heal(plan.from()),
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
