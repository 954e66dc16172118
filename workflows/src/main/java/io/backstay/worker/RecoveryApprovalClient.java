package io.backstay.worker;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.dqlite.RecoverDqliteWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.grpc.StatusRuntimeException;
import io.temporal.client.WorkflowException;
import io.temporal.client.WorkflowUpdateException;
import io.temporal.failure.ApplicationFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Lists the recoveries that are waiting for an operator, and delivers the answers. */
public final class RecoveryApprovalClient {
  private static final int LISTED_MAX = 1000;

  /** Workflow types that ask an operator for approval. Both use the same id format. */
  private static final Set<String> ASKING =
      Set.of(RecoverWorkflow.TYPE, RecoverDqliteWorkflow.TYPE);

  private final TemporalRunClient runs;

  public RecoveryApprovalClient(TemporalRunClient runs) {
    this.runs = runs;
  }

  /**
   * A running recovery.
   *
   * @param pendingRequest the question that awaits an answer; empty if the recovery needs no input
   */
  public record OpenRecovery(
      RunListEntry row, Optional<RecoverWorkflow.ApprovalRequest> pendingRequest) {}

  /** All running recoveries. */
  public List<OpenRecovery> listOpenRecoveries() throws UnreachableException {
    List<OpenRecovery> open = new ArrayList<>();
    for (RunListEntry row :
        runs.list(Optional.empty(), TemporalRunClient.ListFilter.OPEN, LISTED_MAX))
      if (ASKING.contains(row.workflowType()))
        open.add(new OpenRecovery(row, pendingRequest(row.run())));
    return open;
  }

  /** The pending question of a volume's recovery; empty if there is none. */
  public Optional<RecoverWorkflow.ApprovalRequest> pendingRequest(String volume)
      throws BackstayException, UnreachableException {
    return pendingRequest(find(volume));
  }

  /** The volume's open recovery, if any. */
  public Optional<TemporalRunClient.ActiveRun> findOpenRecovery(String volume)
      throws BackstayException, UnreachableException {
    return runs.findOpen(find(volume).workflowId());
  }

  /** A recovery started directly in Temporal may have a different id. */
  private RunKey find(String volume) throws BackstayException, UnreachableException {
    for (RunListEntry row :
        runs.list(Optional.of(volume), TemporalRunClient.ListFilter.OPEN, LISTED_MAX))
      if (ASKING.contains(row.workflowType())) return row.run();
    return runs.requireLatestRun(new RecoverWorkflow.Input(volume, null).workflowId());
  }

  private Optional<RecoverWorkflow.ApprovalRequest> pendingRequest(RunKey run) {
    try {
      return Optional.ofNullable(
          runs.stub(run).query("approvalRequest", RecoverWorkflow.ApprovalRequest.class));
    } catch (WorkflowException | StatusRuntimeException e) {
      return Optional.empty(); // No worker responded, or the run has finished.
    }
  }

  /**
   * @throws BackstayException if the recovery is no longer asking this question
   */
  public void approve(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, UnreachableException {
    sendResponse(approvalRequest, new RecoverWorkflow.ApprovalResponse(approvalRequest.id(), true));
  }

  /** Like {@link #approve}. */
  public void reject(RecoverWorkflow.ApprovalRequest approvalRequest)
      throws BackstayException, UnreachableException {
    sendResponse(
        approvalRequest, new RecoverWorkflow.ApprovalResponse(approvalRequest.id(), false));
  }

  private void sendResponse(
      RecoverWorkflow.ApprovalRequest approvalRequest, RecoverWorkflow.ApprovalResponse response)
      throws BackstayException, UnreachableException {
    RunKey run = find(approvalRequest.volume());
    try {
      runs.stub(run).update("respond", Void.class, response);
    } catch (WorkflowUpdateException e) {
      throw error(e);
    } catch (WorkflowException | StatusRuntimeException e) {
      throw new UnreachableException(
          "answering " + run.workflowId() + ": " + TemporalErrors.describe(e), e);
    }
  }

  private static BackstayException error(WorkflowUpdateException failure) {
    return new BackstayException(
        failure.getCause() instanceof ApplicationFailure application
            ? ApplicationFailures.extractErrorInfo(application)
                .orElse(ErrorInfo.of(ErrorCode.OTHER, application.getOriginalMessage()))
            : ErrorInfo.of(ErrorCode.OTHER, String.valueOf(failure.getMessage())));
  }
}
