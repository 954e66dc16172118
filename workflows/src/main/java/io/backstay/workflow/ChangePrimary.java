package io.backstay.workflow;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.policy.ChangePrimaryPlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;

/**
 * Makes another archive the primary of a volume, without restarting any server (rule R6). Restores
 * and backups then use the new primary by default.
 */
@WorkflowInterface
public interface ChangePrimary extends Run {
  /**
   * @param to server name of the archive
   * @param acceptGap whether to proceed if the archive lacks points that another archive has; null
   *     for false
   */
  record Input(String volume, String to, Boolean acceptGap) implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (to == null)
        throw new IllegalArgumentException("'to' is missing: specify the new primary archive");
      Names.require("server", to);
      acceptGap = Objects.requireNonNullElse(acceptGap, false);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String workflowId() {
      return "change-primary/" + volume;
    }

    @Override
    public String summary() {
      return "make %s the primary archive of %s".formatted(to, volume);
    }
  }

  /**
   * @param before the previous primary archive
   * @param version version of the volume's record
   * @param gapSeconds how far the new primary archive lagged behind the other copies; null if not
   *     known
   */
  record Result(String volume, String primary, String before, long version, Long gapSeconds) {}

  @WorkflowMethod(name = "ChangePrimary")
  Result run(Input input);

  /**
   * Reserves the volume, makes a plan, writes the record, and sends the record to the new primary
   * archive first (rule R6). The other archives need not be reachable: they get the record with the
   * next diffs (rule M3). A rerun completes an interrupted run.
   */
  final class Workflow extends StepwiseRun implements ChangePrimary {
    public Workflow() {
      super(OperationKind.SET_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      Result result = steps.reserved(epoch -> changed(input, epoch));
      steps.notes().over();
      return result;
    }

    private Result changed(Input input, long epoch) {
      ChangePrimaryPlan plan = steps.plan(choices -> choices.changePrimary(input));
      Signed signed = steps.writeRecord(epoch, plan.record());
      for (String server : plan.record().archiveAndStorage(input.to()))
        steps.tell(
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
}
