package io.backstay.workflow;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.policy.DrainPlan;
import io.backstay.policy.DrainPlan.Step;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;

/**
 * Moves one volume off an archive or a proxy while the volume is in use (rule R9). The server keeps
 * its copy of the volume, but that copy is no longer needed.
 */
@WorkflowInterface
public interface DrainVolume extends Run {
  /**
   * @param server name of the server to be drained
   * @param to name of the server that takes over; null to pick a server that already has the volume
   * @param acceptGap whether to continue without data that only the drained server has; null for
   *     false
   */
  record Input(String volume, String server, String to, Boolean acceptGap)
      implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (server == null)
        throw new IllegalArgumentException(
            "'server' is missing: specify the server to move the volume off");
      Names.require("server", server);
      if (to != null) Names.require("server", to);
      acceptGap = Objects.requireNonNullElse(acceptGap, false);
    }

    public DrainPlan.Wanted wanted() {
      return new DrainPlan.Wanted(server, Optional.ofNullable(to), acceptGap);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.DRAIN;
    }

    @Override
    public String workflowId() {
      return "drain/%s/%s".formatted(server, volume);
    }

    @Override
    public String summary() {
      return "move %s off %s".formatted(volume, server);
    }
  }

  /**
   * @param moved false if the volume did not need the server
   */
  record Result(String volume, String server, boolean moved) {}

  @WorkflowMethod(name = "DrainVolume")
  Result run(Input input);

  /** Plans the next step and executes it, until nothing is left to do (see {@link DrainPlan}). */
  final class Workflow extends StepwiseRun implements DrainVolume {
    /** A drain usually takes five steps, but other runs may change the volume in between. */
    private static final int STEPS_MAX = 20;

    private int waits;

    public Workflow() {
      super(OperationKind.DRAIN);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      for (int done = 0; done < STEPS_MAX + waits; done++) {
        DrainPlan plan = steps.plan(choices -> choices.drainVolume(input));
        switch (plan.step()) {
          case NOTHING -> {
            steps.notes().over();
            return new Result(input.volume(), input.server(), done > waits);
          }
          case WAIT -> DrainSteps.await(steps, plan, ++waits);
          case LEAVE -> leave(input, plan, "leave-" + done);
          case FULL_BACKUP, HASH_BACKUP -> {
            DrainSteps.takeOver(steps, plan);
            DrainSteps.run(steps, plan, input);
          }
          default -> DrainSteps.run(steps, plan, input);
        }
      }
      throw RefusalFailure.of(
          Refusal.of(
                  RefusalCode.WRONG_STATE,
                  input.volume() + " is repeatedly being changed by other runs")
              .attempted(input.summary())
              .next(
                  "wait for those runs to finish (see backstay run list), then rerun the command"));
    }

    /**
     * Waits for proof that the archives have all writes, then removes the server from the record,
     * unless the volume needs the server again.
     */
    private void leave(Input input, DrainPlan plan, String step) {
      if (!plan.provenBy().isEmpty()) steps.prove(plan.record(), plan.provenBy(), step);
      steps.reserved(
          OperationKind.SET_VOLUME,
          epoch -> {
            DrainPlan now = steps.plan(choices -> choices.drainVolume(input));
            if (now.step() != Step.LEAVE || !now.provenBy().equals(plan.provenBy())) return now;
            DrainSteps.tell(steps, now, epoch, steps.writeRecord(epoch, now.record()), step);
            return now;
          });
    }
  }
}
