package io.backstay.worker;

import com.google.protobuf.ByteString;
import io.backstay.activity.LatestRun;
import io.backstay.activity.OperationProgress;
import io.backstay.workflow.RunPayloads;
import io.temporal.api.enums.v1.EventType;
import io.temporal.api.failure.v1.Failure;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.workflow.v1.PendingActivityInfo;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryRequest;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryResponse;
import io.temporal.client.ActivityWorkerShutdownException;
import io.temporal.common.converter.DataConverter;
import io.temporal.common.converter.DataConverterException;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Shows the reasons why a run waits: activities that failed and will be repeated (rule K4). */
final class RunWaits {
  /** Our runs have some tens of events. The history of another run is not read to its end. */
  private static final int PAGES_MAX = 10;

  private final WorkflowServiceStubs temporal;
  private final String namespace;
  private static final DataConverter CONVERTER = RunPayloads.converter();

  RunWaits(WorkflowServiceStubs temporal, String namespace) {
    this.temporal = temporal;
    this.namespace = namespace;
  }

  List<RunDescription.Waiting> of(LatestRun run) {
    List<PendingActivityInfo> failing =
        run.described().getPendingActivitiesList().stream()
            .filter(PendingActivityInfo::hasLastFailure)
            .toList();
    if (failing.isEmpty()) return List.of();
    Map<String, Instant> scheduled = scheduled(run);
    return failing.stream()
        .map(pending ->
            new RunDescription.Waiting(
                pending.getActivityType().getName(),
                pending.getAttempt(),
                progress(pending)
                    .map(OperationProgress::failingSince)
                    .or(() -> Optional.ofNullable(scheduled.get(pending.getActivityId())))
                    .orElseGet(() -> RunRows.instant(pending.getLastStartedTime())),
                message(pending.getLastFailure())))
        .toList();
  }

  /**
   * Whether the activity makes no progress now. Temporal keeps its last failure even after a later
   * attempt has resumed the work, so a heartbeat takes precedence.
   */
  static boolean isWaiting(PendingActivityInfo pending) {
    return progress(pending)
        .map(its -> its.failingSince() != null || its.waiting() != null)
        .orElseGet(pending::hasLastFailure);
  }

  /** The watcher's state from the last heartbeat. */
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

  /**
   * The time when each activity was scheduled, by its id. Temporal's description has only the time
   * of the last attempt.
   */
  private Map<String, Instant> scheduled(LatestRun run) {
    Map<String, Instant> times = new HashMap<>();
    ByteString page = ByteString.EMPTY;
    for (int i = 0; i < PAGES_MAX; i++) {
      GetWorkflowExecutionHistoryResponse answer =
          temporal
              .blockingStub()
              .getWorkflowExecutionHistory(
                  GetWorkflowExecutionHistoryRequest.newBuilder()
                      .setNamespace(namespace)
                      .setExecution(run.execution())
                      .setNextPageToken(page)
                      .build());
      for (HistoryEvent event : answer.getHistory().getEventsList()) {
        if (event.getEventType() != EventType.EVENT_TYPE_ACTIVITY_TASK_SCHEDULED) continue;
        times.put(
            event.getActivityTaskScheduledEventAttributes().getActivityId(),
            RunRows.instant(event.getEventTime()));
      }
      page = answer.getNextPageToken();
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
