package io.backstay.workflow;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.model.Standby;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.StandbyPlan;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Adds or removes a logged volume's standby, a second storage server (rule R8). Clients write to
 * both servers at once, as in software RAID 1. Only the target's log goes to the archives.
 */
@WorkflowInterface
public interface ChangeStandby extends Run {
  /**
   * @param storage name of the standby server
   * @param device data path on the standby's host; null to let the standby create a file
   * @param remove true to remove the standby; null for false
   * @param gone true if the server is permanently lost and must not be contacted; null for false
   */
  record Input(String volume, String storage, String device, Boolean remove, Boolean gone)
      implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (storage == null)
        throw new IllegalArgumentException(
            "'storage' is missing: specify the standby storage server");
      Names.require("server", storage);
      remove = Objects.requireNonNullElse(remove, false);
      gone = Objects.requireNonNullElse(gone, false);
      if (device != null && !device.startsWith("/"))
        throw new IllegalArgumentException("device is not an absolute path: " + device);
      if (remove && device != null || !remove && gone)
        throw new IllegalArgumentException(
            "'device' applies only when adding, and 'gone' only when removing");
    }

    @Override
    public OperationKind kindOfRun() {
      return remove ? OperationKind.CLEAR_VOLUME : OperationKind.SET_VOLUME;
    }

    /** No approval is needed if the server is gone, because no data is destroyed there. */
    @Override
    public boolean needsGrant() {
      return remove && !gone;
    }

    @Override
    public String workflowId() {
      return "change-standby/%s/%s".formatted(volume, storage);
    }

    @Override
    public String summary() {
      return remove
          ? "%s no longer serves %s".formatted(storage, volume)
          : "%s serves %s, too".formatted(storage, volume);
    }
  }

  /**
   * @param storage the standby
   * @param device the standby's data path; null if the standby was removed and left no data
   * @param target name of the storage server whose log goes to the archives
   * @param version version of the volume's record
   */
  record Result(
      String volume,
      String storage,
      @Nullable String device,
      String target,
      boolean removed,
      long version) {
    static Result of(StandbyPlan plan, Optional<String> device) {
      return new Result(
          plan.volume(),
          plan.storage(),
          device.orElse(null),
          plan.record().storage(),
          plan.remove(),
          plan.record().version());
    }
  }

  @WorkflowMethod(name = "ChangeStandby")
  Result run(Input input);

  /**
   * To add: write the record, add the volume at the standby, notify the target. To remove: clear
   * the volume at the standby, write the record, notify the target. An interrupted run can be
   * completed by rerunning it.
   */
  final class Workflow extends StepwiseRun implements ChangeStandby {
    private boolean named;

    public Workflow() {
      super(OperationKind.SET_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      if (input.needsGrant()) steps.awaitGrant();
      Result result;
      try {
        result = steps.reserved(epoch -> input.remove() ? remove(input, epoch) : add(input, epoch));
      } catch (ApplicationFailure refused) {
        if (named && !RunSteps.isSuperseded(refused)) forget(input);
        throw refused;
      }
      steps.notes().over();
      return result;
    }

    private Result add(Input input, long epoch) {
      StandbyPlan plan = steps.plan(choices -> choices.standby(input));
      Signed signed = steps.writeRecord(epoch, plan.record());
      named = !plan.there();
      if (!plan.there()) {
        String server = input.storage();
        var order = steps.order(server, "add/" + server, epoch, new Work.AddVolume(signed));
        steps.carryOut(order, "adding the volume on " + server, WorkResult.VolumeAdded.class);
      }
      named = false;
      steps.tell(plan.record().storage(), epoch, signed);
      return Result.of(plan, plan.record().standby(plan.storage()).map(Standby::device));
    }

    private Result remove(Input input, long epoch) {
      StandbyPlan plan = steps.plan(choices -> choices.standby(input));
      Optional<String> data = Optional.empty();
      if (plan.there()) {
        String server = input.storage();
        var work = new Work.ClearVolume(Optional.empty());
        var order = steps.order(server, "clear/" + server, epoch, work);
        data =
            steps
                .carryOut(order, "clearing the volume on " + server, WorkResult.VolumeCleared.class)
                .data();
      }
      steps.tell(plan.record().storage(), epoch, steps.writeRecord(epoch, plan.record()));
      return Result.of(plan, data);
    }

    /** Removes the standby from the record after the standby has refused the volume. */
    private void forget(Input input) {
      Input gone = new Input(input.volume(), input.storage(), null, true, true);
      steps.reserved(
          epoch -> steps.writeRecord(epoch, steps.plan(choices -> choices.standby(gone)).record()));
    }
  }
}
