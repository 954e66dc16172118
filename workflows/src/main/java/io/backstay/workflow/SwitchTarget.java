package io.backstay.workflow;

import io.backstay.activity.ComparisonActivities.Compared;
import io.backstay.activity.ComparisonActivities.Twins;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.Names;
import io.backstay.model.OperationKind;
import io.backstay.model.Signed;
import io.backstay.model.WorkResult;
import io.backstay.policy.SwitchTargetPlan;
import io.backstay.policy.SwitchTargetPlan.Step;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.WorkflowInterface;
import io.temporal.workflow.WorkflowMethod;
import java.util.List;
import java.util.Objects;

/**
 * Promotes a volume's standby to target, the server whose log goes to the archives (rule R8). The
 * old target protects the volume until a backup from the new target is complete, and then becomes
 * the standby.
 */
@WorkflowInterface
public interface SwitchTarget extends Run {
  /**
   * @param to server name of the standby
   * @param acceptDifference true to skip the comparison, so that the old target need not be
   *     reachable; null for false
   */
  record Input(String volume, String to, Boolean acceptDifference) implements RunInput<Result> {
    public Input {
      Names.require("volume", volume);
      if (to == null)
        throw new IllegalArgumentException(
            "'to' is missing: specify the new target storage server");
      Names.require("server", to);
      acceptDifference = Objects.requireNonNullElse(acceptDifference, false);
    }

    @Override
    public OperationKind kindOfRun() {
      return OperationKind.SET_VOLUME;
    }

    @Override
    public String workflowId() {
      return "switch-target/" + volume;
    }

    @Override
    public String summary() {
      return "make %s the target of %s".formatted(to, volume);
    }
  }

  /**
   * @param before the previous target
   * @param version version of the volume's record
   * @param gid first point from the new target; null if the archive already had one
   * @param bytesSent bytes sent to create that point
   */
  record Result(
      String volume, String target, String before, long version, Long gid, long bytesSent) {}

  @WorkflowMethod(name = "SwitchTarget")
  Result run(Input input);

  /**
   * Compares both storage servers, marks the standby as successor, takes a backup from it, and
   * makes it the target. The old target need not be reachable: it gets the new record from the
   * catalog.
   */
  final class Workflow extends StepwiseRun implements SwitchTarget {
    public Workflow() {
      super(OperationKind.SET_VOLUME);
    }

    @Override
    public Result run(Input input) {
      steps.begin(input);
      SwitchTargetPlan plan = steps.plan(choices -> choices.switchTarget(input, Step.SUCCEED));
      if (plan.compares()) requireEqual(plan);
      Result result;
      try {
        result = plan.isTarget() ? unchanged(input) : switched(input, plan);
      } catch (TemporalFailure e) {
        if (!RunSteps.isSuperseded(e)) steps.detached(() -> changed(input, Step.GIVE_UP));
        throw e;
      }
      steps.notes().over();
      return result;
    }

    private void requireEqual(SwitchTargetPlan plan) {
      long bytes = plan.record().sizeBytes();
      Compared found = steps.compare(new Twins(plan.volume(), plan.target(), plan.to(), bytes));
      if (found.ranges() > 0)
        throw RefusalFailure.of(
            SwitchTargetPlan.different(plan, found.ranges(), found.firstOffset()));
    }

    private Result unchanged(Input input) {
      SwitchTargetPlan plan = changed(input, Step.GIVE_UP);
      return new Result(plan.volume(), plan.to(), plan.to(), plan.record().version(), null, 0);
    }

    private Result switched(Input input, SwitchTargetPlan first) {
      changed(input, Step.SUCCEED);
      BackupPasses passes = new BackupPasses(steps, first.backup());
      var sent = passes.runIfNeeded(choices -> choices.successorBackup(input));
      SwitchTargetPlan plan = changed(input, Step.TAKE_OVER);
      BackupPasses.afterSwitch(steps, choices -> choices.successorBackup(input));
      ReplicaRuns.renew(plan.volume(), plan.record().primary(), plan.others(), steps.notes());
      return new Result(
          plan.volume(),
          plan.to(),
          first.target(),
          plan.record().version(),
          sent.map(WorkResult.BackedUp::gid).orElse(null),
          sent.map(WorkResult.BackedUp::bytesSent).orElse(0L));
    }

    private SwitchTargetPlan changed(Input input, Step step) {
      return steps.reserved(epoch -> {
        SwitchTargetPlan plan = steps.plan(choices -> choices.switchTarget(input, step));
        Signed signed = steps.writeRecord(epoch, plan.record());
        // Notify the archive first: it must know the successor before the successor starts sending.
        // The notifications are repeated if an earlier attempt was interrupted after the switch.
        boolean isGivenUp = step == Step.GIVE_UP && !plan.isTarget();
        for (String server : isGivenUp ? List.<String>of() : plan.told())
          steps.tell(server, epoch, signed);
        return plan;
      });
    }
  }
}
