package io.backstay.workflow.standby;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.StandbyComparisonActivities;
import io.backstay.activity.StandbyComparisonActivities.ComparisonResult;
import io.backstay.activity.StandbyComparisonActivities.StoragePair;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.model.WorkResult;
import io.backstay.workflow.backup.BackupSteps;
import io.backstay.workflow.backup.BackupSteps.TransferResult;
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
    input = steps.beginRun(given);
    SwitchTargetPlan plan = plan(Step.MARK_SUCCESSOR);
    if (plan.compares()) requireEqualData(plan);
    Result result;
    try {
      result = plan.isAlreadyTarget() ? confirmTarget() : switchTarget(plan);
    } catch (TemporalFailure e) {
      if (!RunSteps.isSuperseded(e)) steps.runUncancellable(this::rollBack);
      throw e;
    }
    steps.progressLog().finish();
    return result;
  }

  private Result switchTarget(SwitchTargetPlan before) {
    BackupSteps backup = new BackupSteps(steps, before.backup());
    markSuccessor();
    Optional<WorkResult.BackedUp> sent = backUpFromSuccessor(backup, before.backup());
    SwitchTargetPlan plan = promote();
    // The old target may have started a newer log before it became the standby. The newest point
    // then comes from that log, and the new target must send the differences.
    backUpFromSuccessor(backup.forNextHashBackup(), OperationKind.HASH_BACKUP);
    backup.startReplications(plan.volume(), plan.record().primary(), plan.archivesToReplicateTo());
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
    var pair = new StoragePair(plan.volume(), plan.target(), plan.to(), plan.record().sizeBytes());
    String comparing =
        "comparing %s on %s and %s".formatted(plan.volume(), plan.target(), plan.to());
    steps.progressLog().beginStep(comparing);
    ComparisonResult found =
        steps.callWithHeartbeats(
            StandbyComparisonActivities.class, comparing, storages -> storages.compare(pair));
    steps.progressLog().recordCompletedStep(comparing);
    if (found.ranges() > 0)
      throw ApplicationFailures.of(
          SwitchTargetPlan.dataMismatchError(plan, found.ranges(), found.firstOffset()));
  }

  /** Lets the standby send to the archive, while the old target still protects the volume. */
  private void markSuccessor() {
    updateRecord(Step.MARK_SUCCESSOR);
  }

  /** Empty if the archive already has all the data. */
  private Optional<WorkResult.BackedUp> backUpFromSuccessor(
      BackupSteps backup, OperationKind kind) {
    LongFunction<TransferResult> send =
        epoch ->
            backup.transfer(
                steps.runPlanActivity(
                    StandbyPlanActivities.class, planner -> planner.planSuccessorBackup(input)),
                epoch);
    try {
      return Optional.of(
          backup
              .runWithRestarts(() -> backup.awaitRestorable(steps.withReservation(kind, send)))
              .result());
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.LOG_INTACT)) throw e;
      return Optional.empty();
    }
  }

  private SwitchTargetPlan promote() {
    return updateRecord(Step.TAKE_OVER);
  }

  /** Removes the successor's mark. A completed switch is kept. */
  private SwitchTargetPlan rollBack() {
    return updateRecord(Step.ABORT);
  }

  private SwitchTargetPlan updateRecord(Step step) {
    return steps.withReservation(epoch -> {
      SwitchTargetPlan plan = plan(step);
      SignedContent signed = steps.writeVolumeRecord(epoch, plan.record());
      // The archive comes first: it must know the successor before the successor starts sending.
      boolean isRolledBack = step == Step.ABORT && !plan.isAlreadyTarget();
      if (!isRolledBack)
        for (String server : plan.serversNeedingRecord())
          steps.sendVolumeRecord(server, epoch, signed);
      return plan;
    });
  }

  private SwitchTargetPlan plan(Step step) {
    return steps.runPlanActivity(
        StandbyPlanActivities.class, planner -> planner.planSwitchTarget(input, step));
  }
}
