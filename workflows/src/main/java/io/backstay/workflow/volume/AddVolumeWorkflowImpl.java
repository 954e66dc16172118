package io.backstay.workflow.volume;

import io.backstay.activity.OperationActivities.Order;
import io.backstay.activity.ReservationActivities;
import io.backstay.model.*;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Signed;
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

  private final List<Order> taken = new ArrayList<>();

  @Override
  public Result run(Input input) {
    steps.begin(input);
    ProtectionRecord record = steps.reserved(epoch -> add(input, epoch));
    steps.notes().over();
    return Result.of(record);
  }

  private ProtectionRecord add(Input input, long epoch) {
    AddVolumePlan plan =
        steps.plan(
            VolumePlanActivities.class,
            planner -> planner.planAddVolume(input, steps.originalRun()));
    try {
      register(plan, epoch);
    } catch (TemporalFailure e) {
      if (!plan.begun() && !RunSteps.isSuperseded(e)) undo(plan, epoch);
      throw e;
    }
    return plan.record();
  }

  private void register(AddVolumePlan plan, long epoch) {
    Signed signed = steps.writeRecord(epoch, plan.record());
    for (String server : plan.servers()) {
      Order order = steps.order(server, Input.step(server), epoch, new Work.AddVolume(signed));
      String doing = "adding %s at %s".formatted(plan.volume(), server);
      taken.add(order);
      try {
        steps.carryOut(order, doing, WorkResult.VolumeAdded.class);
      } catch (ApplicationFailure refused) {
        taken.remove(order); // The server has another volume with that name.
        throw refused;
      }
    }
  }

  /** The rollback loses no data, because no server clears points without a grant. */
  private void undo(AddVolumePlan plan, long epoch) {
    steps.runDetached(() -> {
      for (Order order : taken.reversed()) forget(plan, order.server(), epoch);
      steps.send(
          ReservationActivities.class,
          "undo: remove the record",
          catalog -> catalog.removeProtection(epoch, plan.volume()));
    });
  }

  private void forget(AddVolumePlan plan, String server, long epoch) {
    var work = new Work.ClearVolume(Optional.empty());
    Order order = steps.order(server, "undo-add-volume/" + server, epoch, work);
    try {
      steps.carryOut(order, "undo: forgetting at " + server, WorkResult.VolumeCleared.class);
    } catch (ApplicationFailure e) {
      Workflow.getLogger(AddVolumeWorkflowImpl.class)
          .warn("{} keeps {}: {}", server, plan.volume(), e.getMessage());
    }
  }
}
