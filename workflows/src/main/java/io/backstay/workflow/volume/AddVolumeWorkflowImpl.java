package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.OperationRequest;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.*;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.workflow.core.RunSteps;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.Workflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reserves the volume, makes a plan, writes the record, adds the volume to the storage server and
 * archives, and releases the reservation. A failed or cancelled run is rolled back. After a
 * terminated run, a rerun completes the work.
 */
public final class AddVolumeWorkflowImpl implements AddVolumeWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.ADD_VOLUME);

  private final List<OperationRequest> taken = new ArrayList<>();

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    VolumeRecord record = steps.withReservation(epoch -> add(input, epoch));
    steps.progressLog().finish();
    return Result.of(record);
  }

  private VolumeRecord add(Input input, long epoch) {
    AddVolumePlan plan =
        steps.runPlanActivity(
            VolumePlanActivities.class,
            planner -> planner.planAddVolume(input, steps.originalRunId()));
    try {
      register(plan, epoch);
    } catch (TemporalFailure e) {
      if (!plan.begun() && !RunSteps.isSuperseded(e)) rollBack(plan, epoch);
      throw e;
    }
    return plan.record();
  }

  private void register(AddVolumePlan plan, long epoch) {
    SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
    for (String server : plan.servers()) {
      OperationRequest request =
          steps.newOperationRequest(
              server, Input.stepName(server), epoch, new Work.AddVolume(signed));
      String description = "adding %s at %s".formatted(plan.volume(), server);
      taken.add(request);
      try {
        steps.executeOperation(request, description, WorkResult.VolumeAdded.class);
      } catch (ApplicationFailure refused) {
        taken.remove(request); // The server has another volume with that name.
        throw refused;
      }
    }
  }

  /** The rollback loses no data, because no server deletes points without a grant. */
  private void rollBack(AddVolumePlan plan, long epoch) {
    steps.runUncancellable(() -> {
      for (OperationRequest request : taken.reversed()) forget(plan, request.server(), epoch);
      steps.callVoidActivity(
          ReservationActivities.class,
          "undo: remove the record",
          catalog -> catalog.removeVolumeRecord(epoch, plan.volume()));
    });
  }

  private void forget(AddVolumePlan plan, String server, long epoch) {
    var work = new Work.DeleteVolume(Optional.empty());
    OperationRequest request =
        steps.newOperationRequest(server, "undo-add-volume/" + server, epoch, work);
    try {
      steps.executeOperation(
          request, "undo: forgetting at " + server, WorkResult.VolumeDeleted.class);
    } catch (ApplicationFailure e) {
      Workflow.getLogger(AddVolumeWorkflowImpl.class)
          .warn("{} keeps {}: {}", server, plan.volume(), e.getMessage());
    }
  }
}
