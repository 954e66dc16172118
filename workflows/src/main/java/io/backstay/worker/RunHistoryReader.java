package io.backstay.worker;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.LatestRunInfo;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.workflow.core.RunPayloads;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.enums.v1.HistoryEventFilterType;
import io.temporal.api.failure.v1.Failure;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryRequest;
import io.temporal.common.converter.DataConverter;
import io.temporal.failure.ApplicationFailure;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

final class RunHistoryReader {
  private static final int CAUSES_MAX = 20;

  /**
   * Temporal ends a long poll this long before the request's deadline, so that the response arrives
   * in time. If the deadline is closer than this, Temporal does not wait at all, and a polling loop
   * would spin.
   */
  private static final Duration DEADLINE_MARGIN = Duration.ofSeconds(1);

  private final WorkflowServiceStubs temporal;
  private final String namespace;
  private final Env env;
  private final DataConverter converter = RunPayloads.converter();

  RunHistoryReader(WorkflowServiceStubs temporal, String namespace, Env env) {
    this.temporal = temporal;
    this.namespace = namespace;
    this.env = env;
  }

  /** Waits for the event that closes the run; empty on timeout. */
  Optional<RunOutcome> awaitOutcome(RunKey run, Duration timeout) {
    long until = env.nanoTime() + timeout.toNanos();
    while (true) {
      long left = until - env.nanoTime();
      Optional<HistoryEvent> last = lastEvent(run, Math.max(0, left));
      if (last.isPresent()) return Optional.of(outcome(run, last.get()));
      if (left <= 0) return Optional.empty();
    }
  }

  /** Makes one request. Temporal or the SDK's deadline may end it early with no result. */
  private Optional<HistoryEvent> lastEvent(RunKey run, long waitNanos) {
    GetWorkflowExecutionHistoryRequest asked =
        GetWorkflowExecutionHistoryRequest.newBuilder()
            .setNamespace(namespace)
            .setExecution(
                WorkflowExecution.newBuilder()
                    .setWorkflowId(run.workflowId())
                    .setRunId(run.runId()))
            .setHistoryEventFilterType(HistoryEventFilterType.HISTORY_EVENT_FILTER_TYPE_CLOSE_EVENT)
            .setWaitNewEvent(true)
            .build();
    try {
      return temporal
          .blockingStub()
          .withDeadlineAfter(waitNanos + DEADLINE_MARGIN.toNanos(), TimeUnit.NANOSECONDS)
          .getWorkflowExecutionHistory(asked)
          .getHistory()
          .getEventsList()
          .stream()
          .reduce((_, last) -> last);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.DEADLINE_EXCEEDED) return Optional.empty();
      throw e;
    }
  }

  /** The run that continues this run's work, if this run was ended by a reset. */
  Optional<RunKey> successorAfterReset(RunKey run) {
    Optional<LatestRunInfo> was =
        LatestRunInfo.find(temporal, namespace, run.workflowId(), run.runId());
    Optional<LatestRunInfo> latest = LatestRunInfo.find(temporal, namespace, run.workflowId(), "");
    return latest
        .filter(found -> !found.execution().getRunId().equals(run.runId()))
        .filter(found -> was.isPresent() && found.originalRunId().equals(was.get().originalRunId()))
        .map(found -> TemporalRunClient.toRunKey(found.execution()));
  }

  private RunOutcome outcome(RunKey run, HistoryEvent last) {
    return switch (last.getEventType()) {
      case EVENT_TYPE_WORKFLOW_EXECUTION_COMPLETED -> new RunOutcome.Completed(run, result(last));
      case EVENT_TYPE_WORKFLOW_EXECUTION_FAILED ->
          failed(run, last.getWorkflowExecutionFailedEventAttributes().getFailure());
      case EVENT_TYPE_WORKFLOW_EXECUTION_CANCELED -> new RunOutcome.Cancelled(run, "cancelled");
      case EVENT_TYPE_WORKFLOW_EXECUTION_TERMINATED ->
          new RunOutcome.Terminated(
              run, last.getWorkflowExecutionTerminatedEventAttributes().getReason());
      case EVENT_TYPE_WORKFLOW_EXECUTION_TIMED_OUT ->
          new RunOutcome.Terminated(run, "it exceeded the timeout it was started with");
      default -> throw new IllegalStateException("%s ended with %s".formatted(run, last));
    };
  }

  private static JsonNode result(HistoryEvent last) {
    var results = last.getWorkflowExecutionCompletedEventAttributes().getResult();
    if (results.getPayloadsCount() == 0) return NullNode.getInstance();
    try {
      return Cbor.jsonMapper().readTree(results.getPayloads(0).getData().toByteArray());
    } catch (IOException e) {
      throw new IllegalStateException("the result of a run is not JSON", e);
    }
  }

  /** The innermost refusal in the chain of causes; if there is none, the outermost message. */
  private RunOutcome failed(RunKey run, Failure failure) {
    Throwable thrown = converter.failureToException(failure);
    RunOutcome found =
        new RunOutcome.Failed(
            run,
            ErrorInfo.of(ErrorCode.OTHER, String.valueOf(failure.getMessage())),
            Optional.empty());
    Throwable cause = thrown;
    for (int i = 0; cause != null && i < CAUSES_MAX; i++, cause = cause.getCause()) {
      if (cause instanceof ApplicationFailure application) {
        Optional<ErrorInfo> error = ApplicationFailures.extractErrorInfo(application);
        if (error.isPresent()) {
          found =
              new RunOutcome.Failed(
                  run, error.get(), ApplicationFailures.blockingReservation(application));
        }
      }
    }
    return found;
  }
}
