package io.backstay.workflow.pool;

import io.backstay.model.OperationKind;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;

/** One operation at the archive. */
public final class ChangeDiskWorkflowImpl implements ChangeDiskWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.POOL);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    steps.awaitGrant();
    var request = steps.newOperationRequest(input.archive(), PoolWork.STEP, 0, input.toWork());
    String description = "rebuilding shards on " + input.archive();
    var pool =
        steps.withSingleUseGrant(
            () -> steps.executeOperation(request, description, WorkResult.DiskChanged.class));
    steps.progressLog().finish();
    return new Result(input.archive(), input.change(), input.path(), pool);
  }
}
