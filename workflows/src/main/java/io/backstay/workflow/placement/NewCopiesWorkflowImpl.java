package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.RunSteps;
import java.util.Map;
import java.util.TreeMap;

/** Starts one {@link NewCopyWorkflow} per volume: see {@link ChildRunBatch}. */
public final class NewCopiesWorkflowImpl implements NewCopiesWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.FOR_EACH_VOLUME);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    NewCopiesPlan plan =
        steps.runPlanActivity(
            PlacementPlanActivities.class, planner -> planner.planNewCopies(input));
    var runs =
        new ChildRunBatch<>(
            steps.progressLog(), NewCopyWorkflow.Result.class, NewCopyWorkflow.Result::copied);
    runs.run(plan.copies());
    Map<String, String> waiting = new TreeMap<>(plan.waiting());
    for (NewCopyWorkflow.Result result : runs.results().values())
      if (result.waiting() != null) waiting.put(result.volume(), result.waiting());
    steps.progressLog().finish();
    return new Result(runs.completedVolumes(), waiting, runs.failures());
  }
}
