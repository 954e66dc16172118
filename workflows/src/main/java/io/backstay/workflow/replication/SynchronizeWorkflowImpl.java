package io.backstay.workflow.replication;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;

/** One change: see {@link LogShippingChangeSteps}. */
public final class SynchronizeWorkflowImpl implements SynchronizeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SYNCHRONIZE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    // Checks first, so that an impossible request is refused before any data is sent.
    steps.runPlanActivity(
        ReplicationPlanActivities.class, planner -> planner.planSynchronize(input));
    LogShippingChangeSteps change = new LogShippingChangeSteps(steps, input, null);
    Result result = input.stop() ? change.stop() : change.startLogShipping();
    steps.progressLog().finish();
    return result;
  }
}
