package io.backstay.workflow.recovery;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.PointActivities;
import io.backstay.model.ErrorCode;
import io.backstay.model.VolumeKind;
import io.backstay.workflow.core.AwaitPointSteps;
import io.backstay.workflow.core.ChildRunner;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.restore.RestoreSourceWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import io.temporal.failure.ApplicationFailure;
import io.temporal.failure.TemporalFailure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Takes the steps of {@link RecoveryProcedures}, and keeps the current diagnosis. For workflow code
 * only.
 */
final class RecoverySteps {
  /** A recovery usually takes three steps, but something else may fail in the meantime. */
  private static final int STEPS_MAX = 20;

  /** Delay between requests to retry failed transfers. Grows with each retry. */
  private static final Duration WAIT_MIN = Duration.ofSeconds(20);

  /**
   * How long a proxy may keep sending before the volume is diagnosed again. This time does not
   * count as waiting.
   */
  private static final Duration PROXY_WAIT = Duration.ofHours(1);

  /** Changes normally reach an archive within this time; any still missing afterwards are lost. */
  private static final Duration TRANSIT_MAX = Duration.ofSeconds(30);

  /** A completed step, with the kind of finding that it was meant to fix. */
  private record CompletedStep(
      RecoveryAction action, RunInput<?> run, String finding, String server) {}

  private final RunSteps steps;
  private final RecoverWorkflow.Input input;
  private final PendingApproval approval;
  private final List<CompletedStep> attempts = new ArrayList<>();
  private final List<String> completed = new ArrayList<>();
  private final Set<String> lost = new LinkedHashSet<>();
  private RecoveryPlan plan;
  private ProcedureKind procedure = ProcedureKind.NONE;
  private boolean hasTakenStep = true;
  private boolean hasHealed;
  private Duration waited = Duration.ZERO;
  private Duration inTransit = Duration.ZERO;

  RecoverySteps(RunSteps steps, RecoverWorkflow.Input input, PendingApproval approval) {
    this.steps = steps;
    this.input = input;
    this.approval = approval;
  }

  void diagnose() {
    plan =
        steps.runPlanActivity(
            RecoveryPlanActivities.class, planner -> planner.planRecover(input, hasWaited()));
  }

  /** Changes are always in transit while clients write, so the wait for them is limited. */
  boolean isHealthy() {
    return plan.action() == RecoveryAction.NONE
        || plan.action() == RecoveryAction.AWAIT_CHANGES && inTransit.compareTo(TRANSIT_MAX) >= 0;
  }

  /** Shows and returns the procedure that the diagnosis calls for. Fails the run if none helps. */
  ProcedureKind nextProcedure() {
    if (plan.action() == RecoveryAction.FAIL || !hasTakenStep) throw unresolvedFailure();
    hasTakenStep = false;
    procedure = plan.procedure();
    if (procedure != ProcedureKind.NONE)
      steps.progressLog().beginRecoveryProcedure(procedure.title(), plan.cause().description());
    return procedure;
  }

  /** Takes this step if the diagnosis calls for it, and then diagnoses the volume again. */
  void runIfNeeded(RecoveryAction action) {
    if (plan.action() != action) return;
    var completedStep = new CompletedStep(action, plan.run(), plan.cause().kind(), plan.server());
    boolean didNotHelp =
        plan.run() != null
            && !plan.needsApproval()
            && Collections.frequency(attempts, completedStep) >= action.attemptsMax();
    if (didNotHelp || attempts.size() == STEPS_MAX) throw unresolvedFailure();
    if (plan.needsApproval() ? runWithApproval() : runStep()) {
      attempts.add(completedStep);
      completed.add(plan.description());
      if (!plan.loses().isEmpty()) lost.add(plan.loses());
    }
    hasTakenStep = true;
    diagnose();
  }

  /** Returns false if the step only waited, or may be needed again. */
  private boolean runStep() {
    switch (plan.action()) {
      case AWAIT_SERVER -> await();
      case AWAIT_CHANGES ->
          inTransit = inTransit.plus(awaitOtherPlan(TRANSIT_MAX.minus(inTransit)));
      case AWAIT_PROXY -> awaitOtherPlan(PROXY_WAIT);
      case RESEND -> resend();
      default -> {
        return runChild();
      }
    }
    return plan.action() == RecoveryAction.RESEND;
  }

  /**
   * The volume is not reserved while waiting, so other runs may use it. After an approval, it is
   * diagnosed again, and the approval is valid only if the question is still the same.
   */
  private boolean runWithApproval() {
    if (plan.run() != null && approval.isApproved(plan.actionKey())) {
      approval.consumeApproval();
      return runApprovedChild();
    }
    steps
        .progressLog()
        .beginStep("waiting for 'backstay run approve recover/%s'".formatted(plan.volume()));
    Optional<Boolean> isAccepted =
        approval.requestAndAwaitApproval(RecoverWorkflow.ApprovalRequest.of(plan));
    if (isAccepted.isEmpty()) return false;
    if (!isAccepted.get()) throw unresolvedFailure();
    if (plan.run() != null) return false;
    approval.consumeApproval(); // The operator's command has already told the storage server.
    return true;
  }

  private void resend() {
    String sending = "resending the missing data for " + plan.volume();
    steps.progressLog().beginStep(sending);
    steps.callVoidActivity(
        PointActivities.class, sending, points -> points.retryTransfers(plan.record()));
    steps.progressLog().recordCompletedStep(sending);
    await();
  }

  private boolean hasWaited() {
    return waited.compareTo(input.maxWaitDuration()) >= 0;
  }

  private void await() {
    if (hasWaited()) throw unresolvedFailure();
    Duration left = input.maxWaitDuration().minus(waited);
    Duration next = waited.compareTo(WAIT_MIN) < 0 ? WAIT_MIN : waited;
    waited = waited.plus(awaitOtherPlan(next.compareTo(left) < 0 ? next : left));
  }

  /** Waits until the diagnosis calls for another step. Returns the time waited. */
  private Duration awaitOtherPlan(Duration timeout) {
    steps.progressLog().beginStep(plan.description());
    return steps.callWithHeartbeats(
        RecoveryPlanActivities.class,
        plan.description(),
        recovery -> recovery.awaitPlanChange(input, plan, timeout));
  }

  /**
   * Returns false if the same step may be needed again: another run was working on the volume, or
   * damaged data was healed.
   */
  private boolean runChild() {
    RunInput<?> run = plan.run();
    String id = input.workflowId() + "/" + run.workflowType();
    steps.progressLog().beginStep(run.summary(), id);
    try {
      ChildRunner.run(
          run.workflowType(), id, procedure.title() + ": " + run.summary(), run, run.resultType());
    } catch (TemporalFailure e) {
      // The archive now knows about the damage, so the next diagnosis chooses another remedy.
      if (ApplicationFailures.hasCode(e, ErrorCode.CORRUPT)) {
        steps.progressLog().recordCompletedStep("found damaged data: " + plan.description());
        if (!(run instanceof RestoreSourceWorkflow.Input restore)) return true;
        heal(restore.archive(), e);
        return false;
      }
      // Another run is repairing the volume.
      if (!ApplicationFailures.hasCode(e, ErrorCode.ALREADY_RUNNING)) throw e;
      await();
      return false;
    }
    steps.progressLog().recordCompletedStep(procedure.title() + ": " + plan.description());
    return true;
  }

  /** Returns false if a server does not accept the grant. The question is then asked again. */
  private boolean runApprovedChild() {
    try {
      return runChild();
    } catch (ApplicationFailure e) {
      if (!ApplicationFailures.hasCode(e, ErrorCode.NOT_AUTHORISED)) throw e;
      steps
          .progressLog()
          .recordCompletedStep("the approval was not valid: " + e.getOriginalMessage());
      return false;
    }
  }

  /**
   * Repairs the damaged archive with data from another archive, because an in-place restore needs
   * intact data. The next diagnosis then retries the restore.
   */
  private void heal(String archive, TemporalFailure damage) {
    if (hasHealed) throw damage;
    hasHealed = true;
    var heal = new HealWorkflow.Input(input.volume(), archive, null);
    try {
      ChildRunner.run(
          steps.progressLog(), input.workflowId() + "/heal", heal, HealWorkflow.Result.class);
      steps.progressLog().recordCompletedStep(heal.summary());
    } catch (TemporalFailure e) {
      // Other points may remain damaged even though the newest one is now intact.
      boolean isPartly =
          ApplicationFailures.hasCode(e, ErrorCode.CORRUPT)
              || ApplicationFailures.hasCode(e, ErrorCode.PARTIAL_FAILURE);
      if (!isPartly) throw damage;
    }
  }

  /**
   * If anything was repaired, proves that backups work again: all archives that receive the log can
   * restore a new point, and the primary archive has the same data as the source.
   */
  RecoverWorkflow.Result verifyBackups() {
    if (completed.isEmpty()) return RecoverWorkflow.Result.of(plan, completed, List.of(), null);
    if (!plan.record().hasDevice()) {
      // There is no source to compare with, so the newest point is checked against its checksums.
      ChildRunner.run(
          steps.progressLog(),
          input.workflowId() + "/proof",
          new VerifyRestoreWorkflow.Input(input.volume(), null, null),
          VerifyRestoreWorkflow.Result.class);
      return RecoverWorkflow.Result.of(plan, completed, List.copyOf(lost), null);
    }
    if (plan.record().kind() == VolumeKind.LOGGED)
      new AwaitPointSteps(steps)
          .snapshotAndAwaitRestorable(plan.record(), plan.provenBy(), "prove");
    var comparison = new VerifySourceWorkflow.Input(input.volume(), null, null);
    var proof =
        ChildRunner.run(
            steps.progressLog(),
            input.workflowId() + "/proof",
            comparison,
            VerifySourceWorkflow.Result.class);
    return RecoverWorkflow.Result.of(plan, completed, List.copyOf(lost), proof);
  }

  private ApplicationFailure unresolvedFailure() {
    return ApplicationFailures.of(plan.unresolvedError());
  }
}
