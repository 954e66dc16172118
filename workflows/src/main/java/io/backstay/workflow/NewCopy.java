package io.backstay.workflow;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.policy.NewCopyPlan;
import io.backstay.policy.NewCopyPlan.Step;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Copies a volume to an archive that substitutes for an unreachable one (rule Q12), unless that one
 * has returned. It deletes nothing, and does not change the primary archive.
 */
@WorkflowInterface
public interface NewCopy extends Run {
  /**
   * @param from server name of an archive that has the volume
   * @param to server name of the archive that gets the copy
   * @param automatic see {@link NewCopies.Input}
   */
  record Input(String volume, String from, String to, Boolean automatic)
      implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (from == null || to == null)
        throw new IllegalArgumentException("'from' or 'to' is missing: specify both archives");
      Names.require("server", from);
      Names.require("server", to);
      automatic = Objects.requireNonNullElse(automatic, false);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.REPLICATE;
    }

    /** One id per volume, so that two repairs never both add a copy. */
    @Override
    public String workflowId() {
      return "new-copy/" + volume;
    }

    @Override
    public String summary() {
      return "make a new copy of %s on %s".formatted(volume, to);
    }
  }

  /**
   * @param copied false if the copy was no longer needed, or not possible
   * @param waiting why it was not possible; null otherwise
   */
  record Result(String volume, String to, boolean copied, @Nullable String waiting) {}

  @WorkflowMethod(name = "NewCopy")
  Result run(Input input);

  /**
   * Records which archive replaces the lost one, then fills it by replication or synchronization.
   */
  final class Workflow extends StepwiseRun implements NewCopy {
    public Workflow() {
      super(OperationKind.REPLICATE);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      NewCopyPlan plan = plan(input);
      plan.stalledBackup().ifPresent(this::terminate);
      if (plan.changesRecord())
        plan = steps.reserved(OperationKind.SET_VOLUME, epoch -> recorded(input, epoch));
      switch (plan.step()) {
        case SYNCHRONIZE ->
            new Synchronizing(
                    steps,
                    new Synchronize.Input(input.volume(), input.to(), null, null),
                    input.from())
                .start();
        case REPLICATE ->
            new Replicating(
                    steps,
                    new Replicate.Input(input.volume(), input.to(), input.from(), null, null))
                .run("replicate");
        case NOTHING -> {}
      }
      steps.notes().over();
      return new Result(
          input.volume(), input.to(), plan.step() != Step.NOTHING, plan.waiting().orElse(null));
    }

    private NewCopyPlan plan(Input input) {
      return steps.plan(choices -> choices.newCopy(input));
    }

    /**
     * A cancellation could wait for the unreachable server. This run takes over the volume (rule
     * K2).
     */
    private void terminate(String backup) {
      String reason =
          "it was waiting for an unreachable server, and kept the volume from getting a new copy";
      steps.rounds("terminate " + backup, all -> all.terminate(backup, reason));
      steps.notes().did("terminated %s: %s".formatted(backup, reason));
    }

    /** Replans after reserving, in case the record has changed. */
    private NewCopyPlan recorded(Input input, long epoch) {
      NewCopyPlan plan = plan(input);
      if (!plan.changesRecord()) return plan;
      Signed signed = steps.writeRecord(epoch, plan.record().withSubstitute(input.to()));
      if (plan.isStorageUp()) steps.tell(plan.record().storage(), epoch, signed);
      return plan;
    }
  }
}
