package io.backstay.worker;

import com.google.protobuf.ByteString;
import io.backstay.activity.ApplicationFailures;
import io.backstay.activity.LatestRunInfo;
import io.backstay.activity.OperationProgress;
import io.backstay.workflow.core.RunPayloads;
import io.temporal.api.enums.v1.EventType;
import io.temporal.api.failure.v1.Failure;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.workflow.v1.PendingActivityInfo;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryRequest;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryResponse;
import io.temporal.client.ActivityWorkerShutdownException;
import io.temporal.common.converter.DataConverter;
import io.temporal.common.converter.DataConverterException;
import io.temporal.failure.ApplicationFailure;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Shows why a run is waiting: activities that failed and will be retried. */
final class PendingActivityReader {
  /** Backstay runs have a few dozen events, so this limit affects only other workflows. */
  private static final int PAGES_MAX = 10;

  private static final DataConverter CONVERTER = RunPayloads.converter();

  private final WorkflowServiceStubs temporal;
  private final String namespace;

  PendingActivityReader(WorkflowServiceStubs temporal, String namespace) {
    this.temporal = temporal;
    this.namespace = namespace;
  }

  List<RunDescription.RetryingActivity> read(LatestRunInfo run) {
    List<PendingActivityInfo> failing =
        run.description().getPendingActivitiesList().stream()
            .filter(PendingActivityInfo::hasLastFailure)
            .toList();
    if (failing.isEmpty()) return List.of();
    Map<String, Instant> scheduled = scheduled(run);
    return failing.stream()
        .map(pending ->
            new RunDescription.RetryingActivity(
                pending.getActivityType().getName(),
                pending.getAttempt(),
                progress(pending)
                    .map(OperationProgress::failingSince)
                    .or(() -> Optional.ofNullable(scheduled.get(pending.getActivityId())))
                    .orElseGet(() -> RunLister.toInstant(pending.getLastStartedTime())),
                message(pending.getLastFailure()),
                CONVERTER.failureToException(pending.getLastFailure())
                        instanceof ApplicationFailure failure
                    ? ApplicationFailures.unreachableServer(failure)
                    : Optional.empty()))
        .toList();
  }

  /**
   * Whether the activity is currently stalled. Temporal keeps the last failure even after a retry
   * has resumed the work, so a heartbeat takes precedence.
   */
  static boolean isWaiting(PendingActivityInfo pending) {
    return progress(pending)
        .map(progress -> progress.failingSince() != null || progress.waiting() != null)
        .orElseGet(pending::hasLastFailure);
  }

  private static Optional<OperationProgress> progress(PendingActivityInfo pending) {
    if (pending.getHeartbeatDetails().getPayloadsCount() == 0) return Optional.empty();
    try {
      OperationProgress progress =
          CONVERTER.fromPayload(
              pending.getHeartbeatDetails().getPayloads(0),
              OperationProgress.class,
              OperationProgress.class);
      return Optional.ofNullable(progress);
    } catch (DataConverterException e) {
      return Optional.empty(); // The details belong to another kind of activity.
    }
  }

  /** When each activity was first scheduled, by id. Temporal describes only the last attempt. */
  private Map<String, Instant> scheduled(LatestRunInfo run) {
    Map<String, Instant> times = new HashMap<>();
    ByteString page = ByteString.EMPTY;
    for (int i = 0; i < PAGES_MAX; i++) {
      GetWorkflowExecutionHistoryResponse response =
          temporal
              .blockingStub()
              .getWorkflowExecutionHistory(
                  GetWorkflowExecutionHistoryRequest.newBuilder()
                      .setNamespace(namespace)
                      .setExecution(run.execution())
                      .setNextPageToken(page)
                      .build());
      for (HistoryEvent event : response.getHistory().getEventsList()) {
        if (event.getEventType() != EventType.EVENT_TYPE_ACTIVITY_TASK_SCHEDULED) continue;
        times.put(
            event.getActivityTaskScheduledEventAttributes().getActivityId(),
            RunLister.toInstant(event.getEventTime()));
      }
      page = response.getNextPageToken();
      if (page.isEmpty()) break;
    }
    return times;
  }

  private static String message(Failure failure) {
    boolean isWorkerGone =
        failure.hasTimeoutFailureInfo()
            || failure
                .getApplicationFailureInfo()
                .getType()
                .equals(ActivityWorkerShutdownException.class.getName());
    if (isWorkerGone) return "its worker was stopped or did not answer";
    return failure.hasCause() && failure.getMessage().isEmpty()
        ? message(failure.getCause())
        : failure.getMessage();
  }
}
