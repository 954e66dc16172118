package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.policy.ForEachPlan;
import io.backstay.workflow.core.ChildRuns;
import io.backstay.workflow.core.RunSteps;

/** Starts one {@link DrainVolumeWorkflow} per volume: see {@link ChildRuns}. */
public final class DrainWorkflowImpl implements DrainWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.DRAIN);

  @Override
  public Result run(Input input) {
    steps.begin(input);
    ForEachPlan plan =
        steps.plan(PlacementPlanActivities.class, planner -> planner.planDrain(input));
    var runs =
        new ChildRuns<>(
            steps.notes(), DrainVolumeWorkflow.Result.class, DrainVolumeWorkflow.Result::moved);
    runs.run(plan);
    steps.notes().over();
    return new Result(input.server(), runs.done(), runs.nothingToDo(), runs.failed());
  }
}
