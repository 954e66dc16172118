package io.backstay.workflow;

import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.policy.ChangePrimaryPlan;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.Objects;
import java.util.Optional;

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
   * @param failover makes the change temporary; null for a lasting change
   */
  record Input(String volume, String to, Boolean acceptGap, Failover failover)
      implements RunInput<Result> {
    public Input(String volume, String to, Boolean acceptGap) {
      this(volume, to, acceptGap, null);
    }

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
   * The backup that is waiting for the unreachable primary. It is terminated and started again.
   *
   * @param full true for a full backup, false for a hash backup
   * @param rateLimit such as "100MiB/s"; null for no limit
   */
  record Failover(boolean full, String rateLimit) {
    RunInput<?> backup(String volume) {
      return full
          ? new FullBackup.Input(volume, rateLimit, null)
          : new HashBackup.Input(volume, rateLimit, null);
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
      Optional<RunInput<?>> backup =
          Optional.ofNullable(input.failover()).map(failover -> failover.backup(input.volume()));
      backup.ifPresent(waiting -> terminate(waiting.workflowId(), input.to()));
      Result result = steps.reserved(epoch -> changed(input, epoch));
      backup.ifPresent(LaterRun::begin);
      steps.notes().over();
      return result;
    }

    /** A cancellation could wait for the unreachable archive. */
    private void terminate(String backup, String to) {
      String reason = "its archive is unreachable, so a new backup to %s replaces it".formatted(to);
      steps.rounds("terminate " + backup, all -> all.terminate(backup, reason));
      steps.notes().did("terminated %s: %s".formatted(backup, reason));
    }

    private Result changed(Input input, long epoch) {
      ChangePrimaryPlan plan = steps.plan(choices -> choices.changePrimary(input));
      Signed signed = steps.writeRecord(epoch, plan.record());
      for (String server : plan.record().archiveAndStorage(input.to()))
        steps.tellIfKnown(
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
