package io.backstay.workflow;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.activity.OperationActivities.Order;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import io.backstay.policy.UndeletePlan;
import io.temporal.failure.ApplicationFailure;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Recovers a cleared volume with all its points (rule U13). */
@WorkflowInterface
public interface Undelete extends Run {
  /**
   * @param copy the copy to recover if several volumes with this name were cleared, such as
   *     "vol0~2026-12-23"; null for the newest
   */
  record Input(String volume, String copy) implements RunInput<Result> {
    public Input {
      Names.requireNew("volume", volume);
      if (copy != null && !Names.volumeOf(Names.require("volume", copy)).equals(volume))
        throw new IllegalArgumentException("%s is not a copy of %s".formatted(copy, volume));
    }

    /** Accepts the name of a volume or of one of its retained copies. */
    public static Input of(String name) {
      return new Input(Names.volumeOf(name), Names.isSetAside(name) ? name : null);
    }

    /** The name as the user specifies it. */
    public String name() {
      return copy == null ? volume : copy;
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.ADD_VOLUME;
    }

    @Override
    public String workflowId() {
      return "undelete/" + volume;
    }

    @Override
    public String summary() {
      return "bring %s back".formatted(name());
    }
  }

  /**
   * @param archives archives that have recovered the volume's points
   * @param storage the storage server that should serve or read the volume
   * @param trouble why that server does not have the volume; null if it does
   */
  @JsonInclude(JsonInclude.Include.NON_NULL)
  record Result(String volume, List<String> archives, String storage, @Nullable String trouble) {}

  @WorkflowMethod(name = "Undelete")
  Result run(Input input);

  /**
   * Writes the record, then adds the volume to its archives and storage server. Each server finds
   * the data that it retained. A rerun completes an interrupted run.
   */
  final class Workflow extends StepwiseRun implements Undelete {
    public Workflow() {
      super(OperationKind.ADD_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      UndeletePlan plan = steps.plan(choices -> choices.undelete(input));
      String writing = "write the record of " + plan.volume();
      Signed signed =
          steps.call(() -> steps.reservations(writing).adopt(plan.record(), plan.epoch()));
      Result result = steps.reserved(epoch -> bringBack(plan, signed, epoch));
      steps.notes().over();
      return result;
    }

    private Result bringBack(UndeletePlan plan, Signed signed, long epoch) {
      for (String archive : plan.archives()) add(archive, signed, epoch);
      String storage = plan.record().storage();
      if (plan.record().retired().isPresent())
        return new Result(plan.volume(), plan.archives(), storage, "the volume is retired");
      String trouble = null;
      try {
        add(storage, signed, epoch);
      } catch (ApplicationFailure refused) {
        if (RunSteps.isSuperseded(refused)) throw refused;
        trouble =
            refused
                .getOriginalMessage(); // The volume's device may be gone, but the points have been
        // recovered.
      }
      return new Result(plan.volume(), plan.archives(), storage, trouble);
    }

    private void add(String server, Signed signed, long epoch) {
      Order order =
          steps.order(server, AddVolume.Input.step(server), epoch, new Work.AddVolume(signed));
      steps.carryOut(order, "undeleting the volume on " + server, WorkResult.VolumeAdded.class);
    }
  }
}
