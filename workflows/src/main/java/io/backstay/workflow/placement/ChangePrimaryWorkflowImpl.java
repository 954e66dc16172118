package io.backstay.workflow.placement;

import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.workflow.core.DetachedRunStarter;
import io.backstay.workflow.core.RunControlActivities;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunSteps;
import java.util.Optional;

/**
 * Reserves the volume, makes a plan, writes the record, and sends the record to the new primary
 * archive first. The other archives need not be reachable: they get the record with the next diffs.
 * A rerun completes an interrupted run.
 */
public final class ChangePrimaryWorkflowImpl implements ChangePrimaryWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SET_VOLUME);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    Optional<RunInput<?>> backup =
        Optional.ofNullable(input.failover()).map(failover -> failover.backupInput(input.volume()));
    backup.ifPresent(waiting -> terminate(waiting.workflowId(), input.to()));
    Result result = steps.withReservation(epoch -> changePrimary(input, epoch));
    backup.ifPresent(DetachedRunStarter::start);
    steps.progressLog().finish();
    return result;
  }

  /** A cancellation could wait for the unreachable archive. */
  private void terminate(String backup, String to) {
    String reason = "its archive is unreachable, so a new backup to %s replaces it".formatted(to);
    steps.call(
        RunControlActivities.class,
        "terminate " + backup,
        control -> control.terminate(backup, reason));
    steps.progressLog().recordCompletedStep("terminated %s: %s".formatted(backup, reason));
  }

  private Result changePrimary(Input input, long epoch) {
    ChangePrimaryPlan plan =
        steps.runPlanActivity(
            PlacementPlanActivities.class, planner -> planner.planChangePrimary(input));
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    for (String server : plan.record().archiveAndStorage(input.to()))
      steps.sendRecordIfServerHasVolume(
          server,
          "primary/" + server,
          epoch,
          signed,
          "that %s is the primary archive".formatted(input.to()));
    return new Result(
        plan.volume(),
        input.to(),
        plan.before(),
        plan.record().version(),
        plan.gapSeconds().orElse(null));
  }
}
