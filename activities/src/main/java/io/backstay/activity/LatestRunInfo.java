package io.backstay.activity;

import io.backstay.model.OpenRun;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.enums.v1.WorkflowExecutionStatus;
import io.temporal.api.history.v1.WorkflowExecutionStartedEventAttributes;
import io.temporal.api.workflowservice.v1.DescribeWorkflowExecutionRequest;
import io.temporal.api.workflowservice.v1.DescribeWorkflowExecutionResponse;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.util.Optional;

/**
 * The latest run with a given workflow id, as reported by Temporal.
 *
 * @param execution its workflow id and run id
 * @param startEvent its first event, with type, input and original run
 */
public record LatestRunInfo(
    WorkflowExecution execution,
    DescribeWorkflowExecutionResponse description,
    WorkflowExecutionStartedEventAttributes startEvent) {

  /**
   * Asks Temporal; empty if there is no such run.
   *
   * @param runId "" for the latest
   * @throws StatusRuntimeException if Temporal cannot be reached or fails
   */
  public static Optional<LatestRunInfo> find(
      WorkflowServiceStubs temporal, String namespace, String workflowId, String runId) {
    WorkflowExecution asked =
        WorkflowExecution.newBuilder().setWorkflowId(workflowId).setRunId(runId).build();
    try {
      DescribeWorkflowExecutionResponse description =
          temporal
              .blockingStub()
              .describeWorkflowExecution(
                  DescribeWorkflowExecutionRequest.newBuilder()
                      .setNamespace(namespace)
                      .setExecution(asked)
                      .build());
      WorkflowExecution found = description.getWorkflowExecutionInfo().getExecution();
      return Optional.of(
          new LatestRunInfo(found, description, firstEvent(temporal, namespace, found)));
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND) return Optional.empty();
      throw e;
    }
  }

  private static WorkflowExecutionStartedEventAttributes firstEvent(
      WorkflowServiceStubs temporal, String namespace, WorkflowExecution run) {
    return temporal
        .blockingStub()
        .getWorkflowExecutionHistory(
            GetWorkflowExecutionHistoryRequest.newBuilder()
                .setNamespace(namespace)
                .setExecution(run)
                .setMaximumPageSize(1)
                .build())
        .getHistory()
        .getEvents(0)
        .getWorkflowExecutionStartedEventAttributes();
  }

  public boolean isOpen() {
    return description.getWorkflowExecutionInfo().getStatus()
        == WorkflowExecutionStatus.WORKFLOW_EXECUTION_STATUS_RUNNING;
  }

  /**
   * The id with which the run first started. Unlike the current id, it survives a reset and the
   * loss of Temporal's database.
   */
  public String originalRunId() {
    Payload kept = startEvent.getMemo().getFieldsMap().get(OpenRun.MEMO_ORIGINAL_RUN);
    if (kept != null) return kept.getData().toStringUtf8().replace("\"", "");
    String original = startEvent.getOriginalExecutionRunId();
    return original.isEmpty() ? execution.getRunId() : original;
  }
}
