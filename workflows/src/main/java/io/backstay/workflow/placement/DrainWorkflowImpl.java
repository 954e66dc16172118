package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.policy.ForEachPlan;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.RunSteps;

/** Starts one {@link DrainVolumeWorkflow} per volume: see {@link ChildRunBatch}. */
public final class DrainWorkflowImpl implements DrainWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.DRAIN);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    ForEachPlan plan =
        steps.runPlanActivity(PlacementPlanActivities.class, planner -> planner.planDrain(input));
    var runs =
        new ChildRunBatch<>(
            steps.progressLog(),
            DrainVolumeWorkflow.Result.class,
            DrainVolumeWorkflow.Result::moved);
    runs.run(plan);
    steps.progressLog().finish();
    return new Result(
        input.server(), runs.completedVolumes(), runs.unchangedVolumes(), runs.failures());
  }
}
