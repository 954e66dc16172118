package io.backstay.workflow.standby;

import io.backstay.activity.ComparisonActivities;
import io.backstay.activity.ComparisonActivities.Compared;
import io.backstay.activity.ComparisonActivities.Twins;
import io.backstay.activity.RefusalFailure;
import io.backstay.model.OperationKind;
import io.backstay.model.RefusalCode;
import io.backstay.model.Signed;
import io.backstay.model.WorkResult;
import io.backstay.workflow.backup.BackupSteps;
import io.backstay.workflow.backup.BackupSteps.Transfer;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.standby.SwitchTargetPlan.Step;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.TemporalFailure;
import java.util.Optional;
import java.util.function.LongFunction;

/**
 * Compares both storage servers, marks the standby as successor, takes a backup from it, and makes
 * it the target. The old target need not be reachable: it gets the new record from the catalog.
 */
public final class SwitchTargetWorkflowImpl implements SwitchTargetWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.SET_VOLUME);
  private Input input;

  @Override
  public Result run(Input given) {
    input = steps.begin(given);
    SwitchTargetPlan plan = plan(Step.SUCCEED);
    if (plan.compares()) requireEqualData(plan);
    Result result;
    try {
      result = plan.isTarget() ? confirmTarget() : switchTarget(plan);
    } catch (TemporalFailure e) {
      if (!RunSteps.isSuperseded(e)) steps.runDetached(this::rollBack);
      throw e;
    }
    steps.notes().over();
    return result;
  }

  private Result switchTarget(SwitchTargetPlan before) {
    BackupSteps backup = new BackupSteps(steps, before.backup());
    markSuccessor();
    Optional<WorkResult.BackedUp> sent = backUpFromSuccessor(backup, before.backup());
    SwitchTargetPlan plan = promote();
    // The old target may have started a newer log before it became the standby. The newest point
    // then comes from that log, and the new target must send the differences.
    backUpFromSuccessor(backup.nextHashBackup(), OperationKind.HASH_BACKUP);
    backup.updateReplicas(plan.volume(), plan.record().primary(), plan.others());
    return new Result(
        plan.volume(),
        plan.to(),
        before.target(),
        plan.record().version(),
        sent.map(WorkResult.BackedUp::gid).orElse(null),
        sent.map(WorkResult.BackedUp::bytesSent).orElse(0L));
  }

  /** An earlier run may have been interrupted after the switch, before it told all servers. */
  private Result confirmTarget() {
    SwitchTargetPlan plan = rollBack();
    return new Result(plan.volume(), plan.to(), plan.to(), plan.record().version(), null, 0);
  }

  private void requireEqualData(SwitchTargetPlan plan) {
    var twins = new Twins(plan.volume(), plan.target(), plan.to(), plan.record().sizeBytes());
    String comparing =
        "comparing %s on %s and %s".formatted(plan.volume(), plan.target(), plan.to());
    steps.notes().at(comparing);
    Compared found =
        steps.await(ComparisonActivities.class, comparing, storages -> storages.compare(twins));
    steps.notes().did(comparing);
    if (found.ranges() > 0)
      throw RefusalFailure.of(
          SwitchTargetPlan.different(plan, found.ranges(), found.firstOffset()));
  }

  /** Lets the standby send to the archive, while the old target still protects the volume. */
  private void markSuccessor() {
    updateRecord(Step.SUCCEED);
  }

  /** Empty if the archive already has all the data (rule H3). */
  private Optional<WorkResult.BackedUp> backUpFromSuccessor(
      BackupSteps backup, OperationKind kind) {
    LongFunction<Transfer> send =
        epoch ->
            backup.transfer(
                steps.plan(
                    StandbyPlanActivities.class, planner -> planner.planSuccessorBackup(input)),
                epoch);
    try {
      return Optional.of(
          backup.withRetries(() -> backup.awaitRestorable(steps.reserved(kind, send))).result());
    } catch (ApplicationFailure e) {
      if (!RefusalFailure.isOf(e, RefusalCode.LOG_INTACT)) throw e;
      return Optional.empty();
    }
  }

  private SwitchTargetPlan promote() {
    return updateRecord(Step.TAKE_OVER);
  }

  /** Removes the successor's mark. A completed switch is kept. */
  private SwitchTargetPlan rollBack() {
    return updateRecord(Step.GIVE_UP);
  }

  private SwitchTargetPlan updateRecord(Step step) {
    return steps.reserved(epoch -> {
      SwitchTargetPlan plan = plan(step);
      Signed signed = steps.writeRecord(epoch, plan.record());
      // The archive comes first: it must know the successor before the successor starts sending.
      boolean isRolledBack = step == Step.GIVE_UP && !plan.isTarget();
      if (!isRolledBack) for (String server : plan.told()) steps.tell(server, epoch, signed);
      return plan;
    });
  }

  private SwitchTargetPlan plan(Step step) {
    return steps.plan(
        StandbyPlanActivities.class, planner -> planner.planSwitchTarget(input, step));
  }
}
