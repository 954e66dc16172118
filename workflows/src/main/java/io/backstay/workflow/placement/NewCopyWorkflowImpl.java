package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.workflow.core.RunControlActivities;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.placement.NewCopyPlan.Step;
import io.backstay.workflow.replication.LogShippingChangeSteps;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.ReplicationSteps;
import io.backstay.workflow.replication.SynchronizeWorkflow;

/** Records which archive replaces the lost one, then fills it by replication or synchronization. */
public final class NewCopyWorkflowImpl implements NewCopyWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.REPLICATE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    NewCopyPlan plan = plan(input);
    plan.stalledBackup().ifPresent(this::terminate);
    if (plan.addsArchiveToRecord())
      plan =
          steps.withReservation(OperationKind.SET_VOLUME, epoch -> recordSubstitute(input, epoch));
    switch (plan.step()) {
      case SYNCHRONIZE ->
          new LogShippingChangeSteps(
                  steps,
                  new SynchronizeWorkflow.Input(input.volume(), input.to(), null, null),
                  input.from())
              .startLogShipping();
      case REPLICATE ->
          new ReplicationSteps(
                  steps,
                  new ReplicateWorkflow.Input(input.volume(), input.to(), input.from(), null, null))
              .run("replicate");
      case NOTHING -> {}
    }
    steps.progressLog().finish();
    return new Result(
        input.volume(), input.to(), plan.step() != Step.NOTHING, plan.waiting().orElse(null));
  }

  private NewCopyPlan plan(Input input) {
    return steps.runPlanActivity(
        PlacementPlanActivities.class, planner -> planner.planNewCopy(input));
  }

  /** A cancellation could wait for the unreachable server. This run takes over the volume. */
  private void terminate(String backup) {
    String reason =
        "it was waiting for an unreachable server, and kept the volume from getting a new copy";
    steps.call(
        RunControlActivities.class,
        "terminate " + backup,
        control -> control.terminate(backup, reason));
    steps.progressLog().recordCompletedStep("terminated %s: %s".formatted(backup, reason));
  }

  /** Replans after reserving, in case the record has changed. */
  private NewCopyPlan recordSubstitute(Input input, long epoch) {
    NewCopyPlan plan = plan(input);
    if (!plan.addsArchiveToRecord()) return plan;
    SignedContent signed =
        steps.writeVolumeRecord(epoch, plan.record().withSubstituteReplica(input.to()));
    if (plan.isStorageUp()) steps.sendVolumeRecord(plan.record().storage(), epoch, signed);
    return plan;
  }
}
