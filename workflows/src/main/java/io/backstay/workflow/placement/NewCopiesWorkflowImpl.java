package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.workflow.core.ChildRuns;
import io.backstay.workflow.core.RunSteps;
import java.util.Map;
import java.util.TreeMap;

/** Starts one {@link NewCopyWorkflow} per volume: see {@link ChildRuns}. */
public final class NewCopiesWorkflowImpl implements NewCopiesWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.FOR_EACH_VOLUME);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    NewCopiesPlan plan =
        steps.plan(PlacementPlanActivities.class, planner -> planner.planNewCopies(input));
    var runs =
        new ChildRuns<>(
            steps.notes(), NewCopyWorkflow.Result.class, NewCopyWorkflow.Result::copied);
    runs.run(plan.copies());
    Map<String, String> waiting = new TreeMap<>(plan.waiting());
    for (NewCopyWorkflow.Result one : runs.results().values())
      if (one.waiting() != null) waiting.put(one.volume(), one.waiting());
    steps.notes().over();
    return new Result(runs.done(), waiting, runs.failed());
  }
}
