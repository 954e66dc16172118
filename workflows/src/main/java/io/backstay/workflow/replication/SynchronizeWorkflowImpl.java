package io.backstay.workflow.replication;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;

/** One change: see {@link SynchronizationSteps}. */
public final class SynchronizeWorkflowImpl implements SynchronizeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SYNCHRONIZE);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    // Checks first, so that an impossible request is refused before any data is sent.
    steps.plan(ReplicationPlanActivities.class, planner -> planner.planSynchronize(input));
    SynchronizationSteps change = new SynchronizationSteps(steps, input, null);
    Result result = input.stop() ? change.stop() : change.start();
    steps.progressLog().finish();
    return result;
  }
}
