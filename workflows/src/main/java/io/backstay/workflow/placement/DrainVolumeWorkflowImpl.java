package io.backstay.workflow.placement;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.placement.DrainPlan.Step;

/** Plans the next step and executes it, until nothing is left to do (see {@link DrainPlan}). */
public final class DrainVolumeWorkflowImpl implements DrainVolumeWorkflow {
  /** A drain usually takes five steps, but other runs may change the volume in between. */
  private static final int STEPS_MAX = 20;

  private final RunSteps steps = new RunSteps(OperationKind.DRAIN);

  private int waits;

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    for (int done = 0; done < STEPS_MAX + waits; done++) {
      DrainPlan plan =
          steps.runPlanActivity(
              PlacementPlanActivities.class, planner -> planner.planDrainVolume(input));
      switch (plan.step()) {
        case NOTHING -> {
          steps.progressLog().finish();
          return new Result(input.volume(), input.server(), done > waits);
        }
        case WAIT -> DrainSteps.sleepOrTimeOut(steps, plan, ++waits);
        case LEAVE -> leave(input, plan, "leave-" + done);
        case FULL_BACKUP, HASH_BACKUP -> {
          DrainSteps.forcePrimary(steps, plan);
          DrainSteps.run(steps, plan, input);
        }
        default -> DrainSteps.run(steps, plan, input);
      }
    }
    throw ApplicationFailures.of(
        ErrorInfo.of(
                ErrorCode.WRONG_STATE,
                input.volume() + " is repeatedly being changed by other runs")
            .attempted(input.summary())
            .next("wait for those runs to finish (see backstay run list), then rerun the command"));
  }

  /**
   * Waits for proof that the archives have all writes, then removes the server from the record,
   * unless the volume needs the server again.
   */
  private void leave(Input input, DrainPlan plan, String step) {
    if (!plan.provenBy().isEmpty())
      new AwaitPointSteps(steps).snapshotAndAwaitRestorable(plan.record(), plan.provenBy(), step);
    steps.withReservation(
        OperationKind.SET_VOLUME,
        epoch -> {
          DrainPlan now =
              steps.runPlanActivity(
                  PlacementPlanActivities.class, planner -> planner.planDrainVolume(input));
          if (now.step() != Step.LEAVE || !now.provenBy().equals(plan.provenBy())) return now;
          DrainSteps.sendVolumeRecord(
              steps, now, epoch, steps.writeVolumeRecord(epoch, now.record()), step);
          return now;
        });
  }
}
