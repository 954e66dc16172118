package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;
import java.time.Instant;
import java.util.Optional;

/**
 * Under a reservation, removes the volume from the archives, storage server and proxies. The record
 * is deleted last, so a rerun can complete an interrupted run. To retire a volume, only the storage
 * server removes it, and the record is updated instead.
 */
public final class DeleteVolumeWorkflowImpl implements DeleteVolumeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.DELETE_VOLUME);

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    steps.awaitGrant();
    Result result = steps.withReservation(epoch -> delete(input, epoch));
    steps.progressLog().finish();
    return result;
  }

  private Result delete(Input input, long epoch) {
    DeleteVolumePlan plan =
        steps.runPlanActivity(
            VolumePlanActivities.class, planner -> planner.planDeleteVolume(input));
    Optional<String> data = Optional.empty();
    Optional<Instant> until = Optional.empty();
    long points = 0;
    long bytes = 0;
    for (String server : plan.servers()) {
      OperationRequest request =
          steps.newOperationRequest(server, "delete-volume/" + server, epoch, input.toWork());
      String description = "deleting %s at %s".formatted(plan.volume(), server);
      var deleted = steps.executeOperation(request, description, WorkResult.VolumeDeleted.class);
      points += deleted.pointsDestroyed();
      bytes += deleted.bytesFreed();
      data = data.or(deleted::data);
      until = until.or(deleted::recoverableUntil);
    }
    if (Names.isQuarantined(plan.volume()))
      return new Result(plan.volume(), points, bytes, null, null);
    if (plan.retired().isPresent()) {
      SignedContent signed = steps.writeVolumeRecord(epoch, plan.retired().get());
      for (String archive : plan.retired().get().allArchives())
        steps.sendVolumeRecord(archive, epoch, signed);
      return new Result(plan.volume(), 0, 0, data.orElse(null), null);
    }
    String removing = "remove the record of " + plan.volume();
    steps.progressLog().beginStep(removing);
    steps.callVoidActivity(
        ReservationActivities.class,
        removing,
        catalog -> catalog.removeVolumeRecord(epoch, plan.volume()));
    return new Result(plan.volume(), points, bytes, data.orElse(null), until.orElse(null));
  }
}
