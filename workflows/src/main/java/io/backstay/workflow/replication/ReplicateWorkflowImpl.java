package io.backstay.workflow.replication;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;

/** Holds no reservation during the transfer, so backups can run beside it. */
public final class ReplicateWorkflowImpl implements ReplicateWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.REPLICATE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    ReplicationSteps replication = new ReplicationSteps(steps, input);
    ReplicatePlan plan = replication.plan();
    if (!plan.known()) plan = replication.addReplica();
    Result result = replication.transfer(plan, "replicate");
    steps.progressLog().finish();
    return result;
  }
}
