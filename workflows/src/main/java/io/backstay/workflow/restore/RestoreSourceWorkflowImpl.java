package io.backstay.workflow.restore;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.model.OperationKind;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.DetachedRunStarter;
import io.backstay.workflow.core.RunSteps;
import java.util.Optional;

/**
 * Reserves the volume and tells the storage server to restore it. A separate run then makes a hash
 * backup, which closes the gap between the newest point and the volume's new log.
 */
public final class RestoreSourceWorkflowImpl implements RestoreSourceWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RESTORE_SOURCE);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    steps.awaitGrant();
    Result result = steps.withReservation(epoch -> restore(input, epoch));
    boolean begun =
        DetachedRunStarter.start(new HashBackupWorkflow.Input(input.volume(), null, null));
    steps
        .progressLog()
        .recordCompletedStep(
            begun ? "started a backup of the volume" : "the volume is already being backed up");
    steps.progressLog().finish();
    return result;
  }

  private Result restore(Input input, long epoch) {
    RestoreSourcePlan plan =
        steps.runPlanActivity(
            RestorePlanActivities.class, planner -> planner.planRestoreSource(input));
    Work work =
        new RestoreInPlaceRequest(
            plan.requestedGid(),
            plan.archive(),
            plan.archiveAddress(),
            Optional.empty(),
            Boolean.TRUE.equals(input.discard()),
            plan.signed());
    OperationRequest request =
        steps.newOperationRequest(plan.server(), "restore-source", epoch, work);
    String description = "restoring %s in place on %s".formatted(plan.volume(), plan.server());
    var done = steps.executeOperation(request, description, WorkResult.SourceRestored.class);
    // The storage server serves the volume as soon as its record names the right device.
    plan.updatedRecord(done)
        .ifPresent(next ->
            steps.sendVolumeRecord(plan.server(), epoch, steps.writeVolumeRecord(epoch, next)));
    return new Result(
        plan.volume(),
        done.gid(),
        plan.archive(),
        done.bytesWritten(),
        done.seconds(),
        done.former().orElse(null),
        done.copy().orElse(null));
  }
}
