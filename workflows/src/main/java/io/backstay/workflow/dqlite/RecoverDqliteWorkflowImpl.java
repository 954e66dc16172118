package io.backstay.workflow.dqlite;

import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.DqliteRecoveryActivities;
import io.backstay.activity.DqliteRecoveryActivities.ClusterSpec;
import io.backstay.activity.DqliteRecoveryActivities.PreparedRecovery;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.workflow.core.RunSteps;
import io.backstay.workflow.recovery.PendingApproval;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.temporal.failure.TemporalFailure;
import java.util.Optional;
import java.util.function.Function;

/** Prepares new directories, asks for approval, then swaps them in for the old directories. */
public final class RecoverDqliteWorkflowImpl implements RecoverDqliteWorkflow {
  /** Number of trailing run id characters in directory names. The leading ones are a timestamp. */
  private static final int CHARACTERS = 8;

  private final RunSteps steps = new RunSteps(OperationKind.RECOVER);

  private final PendingApproval approval = new PendingApproval();

  @Override
  public Result run(Input input) {
    steps.beginRun(input);
    DqliteRecoveryPlan plan =
        steps.runPlanActivity(
            DqliteRecoveryPlanActivities.class, planner -> planner.planRecoverDqlite(input));
    String id = steps.originalRunId();
    String run = id.substring(id.length() - CHARACTERS);
    ClusterSpec clusterSpec = new ClusterSpec(input.cluster(), run, plan.places());
    PreparedRecovery made;
    try {
      made = step("making new directories", activities -> activities.prepare(clusterSpec));
      requireApproval(input, made);
      step(
          "renaming the old directories",
          activities -> activities.quarantine(made.exchange(), steps.originalRunId()));
    } catch (TemporalFailure e) {
      steps.runUncancellable(
          () -> step("rolling back the nodes", activities -> activities.rollBack(clusterSpec)));
      throw e;
    }
    // From here on, the run must complete, because the intermediate states are not stable.
    steps.runUncancellable(() ->
        step("installing the new directories", activities -> activities.install(made.exchange())));
    steps.progressLog().finish();
    return Result.of(made);
  }

  private <R> R step(String description, Function<DqliteRecoveryActivities, R> activity) {
    steps.progressLog().beginStep(description);
    R result = steps.callWithHeartbeats(DqliteRecoveryActivities.class, description, activity);
    steps.progressLog().recordCompletedStep(description);
    return result;
  }

  private void requireApproval(Input input, PreparedRecovery made) {
    steps
        .progressLog()
        .beginStep("waiting for 'backstay run approve recover/%s'".formatted(input.cluster()));

    RecoverWorkflow.ApprovalRequest approvalRequest =
        new RecoverWorkflow.ApprovalRequest(
            made.exchange().grantTarget(),
            input.cluster(),
            made.finding(),
            made.loses(),
            RecoverDqliteWorkflow.TYPE);
    Optional<Boolean> isAccepted = Optional.empty();
    // The prepared directories do not change, so there is nothing to check again.
    while (isAccepted.isEmpty()) isAccepted = approval.requestAndAwaitApproval(approvalRequest);
    if (isAccepted.get()) return;
    throw ApplicationFailures.of(
        ErrorInfo.of(ErrorCode.CANCELLED, "the recovery was not approved")
            .found(made.finding())
            .next("nothing was changed; rerun the command to be asked again"));
  }

  @Override
  public RecoverWorkflow.ApprovalRequest pendingRequest() {
    return approval.pendingRequest();
  }

  @Override
  public void validateResponse(RecoverWorkflow.ApprovalResponse response) {
    approval.validateResponse(response);
  }

  @Override
  public void respond(RecoverWorkflow.ApprovalResponse response) {
    approval.recordResponse(response);
  }
}
