package io.backstay.workflow.recovery;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.ChildRunBatch;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.PollTimer;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.CancellationScope;
import io.temporal.workflow.Workflow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * "Data Corruption" in ObjectIO's "Failure Recovery", without an operator. The damage is examined
 * again after each step.
 */
public final class RepairDamageWorkflowImpl implements RepairDamageWorkflow {
  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);
  private final List<String> tried = new ArrayList<>();
  private Input input;
  private DamageRepairPlan damage;

  @Override
  public Result run(Input given) {
    input = steps.beginRun(given);
    steps
        .progressLog()
        .beginRecoveryProcedure(
            ProcedureKind.DAMAGED_DATA.title(),
            "a scrub found damage on %s at %s".formatted(input.archive(), input.found()));
    for (int day = 1; ; day++) {
      repair();
      if (!damage.isDamaged()) break;
      if (day == DAYS_MAX) throw ApplicationFailures.of(stillDamagedError());
      steps
          .progressLog()
          .beginStep("waiting for a day before attempt %d of %d".formatted(day + 1, DAYS_MAX));
      Workflow.sleep(Duration.ofDays(1));
    }
    steps.progressLog().finish();
    return new Result(input.volume(), input.archive(), tried);
  }

  private void repair() {
    examine();
    if (damage.lacksDiffs()) attempt(new RecoverWorkflow.Input(input.volume(), null));
    for (String other : damage.healFrom())
      if (damage.isDamaged())
        attempt(new HealWorkflow.Input(input.volume(), input.archive(), other));
    if (damage.needsHashBackup()) attempt(new HashBackupWorkflow.Input(input.volume(), null, null));
  }

  /** Waits until the copy is idle. */
  private void examine() {
    steps
        .progressLog()
        .beginStep("waiting until the copy on %s is idle".formatted(input.archive()));
    PollTimer timer = new PollTimer(Duration.ofMinutes(1));
    while (true) {
      damage =
          steps.callWithLongTimeout(
              RecoveryPlanActivities.class,
              "examine the damage",
              recovery -> recovery.examineDamage(input));
      if (!damage.isDamaged() || !damage.isBusy()) return;
      timer.sleep();
    }
  }

  /** A run that fails does not end the repair, because the next one may help. */
  private void attempt(RunInput<?> run) {
    try {
      ChildRunner.run(steps.progressLog(), run.workflowId(), run, run.resultType());
      tried.add(run.summary());
    } catch (TemporalFailure e) {
      if (CancellationScope.current().isCancelRequested()) throw e;
      tried.add("%s failed: %s".formatted(run.summary(), ChildRunBatch.failureReason(e)));
    }
    steps.progressLog().recordCompletedStep(tried.getLast());
    examine();
  }

  private ErrorInfo stillDamagedError() {
    return ErrorInfo.of(
            ErrorCode.CORRUPT,
            "%s is still damaged on %s after %d daily attempts"
                .formatted(input.volume(), input.archive(), DAYS_MAX))
        .found(tried.isEmpty() ? "no intact copy was reachable" : tried.getLast())
        .next("backstay doctor " + input.volume());
  }
}
