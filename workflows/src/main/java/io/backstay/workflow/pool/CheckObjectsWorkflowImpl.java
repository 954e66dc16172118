package io.backstay.workflow.pool;

import io.backstay.model.OperationKind;
import io.backstay.model.PoolWork;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;

/** One operation at the archive. */
public final class CheckObjectsWorkflowImpl implements CheckObjectsWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.POOL);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    var work = new PoolWork.CheckObjects(input.object(), input.repair());
    var request = steps.newOperationRequest(input.archive(), PoolWork.STEP, 0, work);
    String description =
        "reading the shards of %s on %s".formatted(input.object(), input.archive());
    var found = steps.executeOperation(request, description, WorkResult.ObjectsChecked.class);
    steps.progressLog().finish();
    return new Result(input.archive(), input.object(), input.repair(), found);
  }
}
