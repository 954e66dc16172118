package io.backstay.worker;

import com.google.protobuf.Timestamp;
import io.backstay.activity.LatestRunInfo;
import io.backstay.model.StuckRun;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.workflow.core.RunSearchAttributes;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.enums.v1.PendingWorkflowTaskState;
import io.temporal.api.enums.v1.TaskQueueType;
import io.temporal.api.enums.v1.WorkflowExecutionStatus;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.taskqueue.v1.PollerInfo;
import io.temporal.api.taskqueue.v1.TaskQueue;
import io.temporal.api.workflow.v1.PendingActivityInfo;
import io.temporal.api.workflow.v1.PendingWorkflowTaskInfo;
import io.temporal.api.workflow.v1.WorkflowExecutionInfo;
import io.temporal.api.workflowservice.v1.DescribeTaskQueueRequest;
import io.temporal.api.workflowservice.v1.DescribeWorkflowExecutionResponse;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryReverseRequest;
import io.temporal.api.workflowservice.v1.ListClosedWorkflowExecutionsRequest;
import io.temporal.api.workflowservice.v1.ListOpenWorkflowExecutionsRequest;
import io.temporal.api.workflowservice.v1.ListWorkflowExecutionsRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Lists runs, and marks those that cannot continue. */
final class RunLister {
  /** A crashed worker can explain one failed task, but not three in a row. */
  private static final int TASK_ATTEMPTS_FAILING = 3;

  /** A poll lasts one minute, so a poller that has not been seen for this long is gone. */
  private static final Duration POLLER_GONE_AFTER = Duration.ofSeconds(75);

  /** A polling worker takes a task immediately. */
  private static final Duration TASK_PICKUP_TIMEOUT = Duration.ofMinutes(1);

  /** Number of runs to scan when filtering by volume. */
  private static final int SEARCHED_MAX = 1000;

  /** Number of events to search, starting from the newest. */
  private static final int EVENTS_SEARCHED = 20;

  private final WorkflowServiceStubs temporal;
  private final String namespace;
  private final Env env;
  private final Map<String, Boolean> polled = new HashMap<>();

  RunLister(WorkflowServiceStubs temporal, String namespace, Env env) {
    this.temporal = temporal;
    this.namespace = namespace;
    this.env = env;
  }

  List<RunListEntry> list(
      Optional<String> volume, TemporalRunClient.ListFilter listFilter, int limit) {
    List<RunListEntry> rows = new ArrayList<>();
    for (WorkflowExecutionInfo info : infos(listFilter, volume.isEmpty() ? limit : SEARCHED_MAX)) {
      Optional<String> found = volumeOf(info);
      if (volume.isPresent() && !found.equals(volume)) continue;
      rows.add(toEntry(info, flags(info)));
      if (rows.size() == limit) break;
    }
    return rows;
  }

  RunListEntry toEntry(LatestRunInfo run) {
    WorkflowExecutionInfo info = run.description().getWorkflowExecutionInfo();
    return toEntry(info, run.isOpen() ? flags(run.description()) : Set.of());
  }

  /** The open runs, newest first. Temporal updates this list with a short delay. */
  List<WorkflowExecutionInfo> listOpen() {
    return infos(TemporalRunClient.ListFilter.OPEN, SEARCHED_MAX);
  }

  /** All runs that will not continue without intervention. */
  List<StuckRun> listStuck() {
    List<StuckRun> stuck = new ArrayList<>();
    for (RunListEntry row : list(Optional.empty(), TemporalRunClient.ListFilter.OPEN, SEARCHED_MAX))
      for (StuckRun.Cause cause : row.flags())
        stuck.add(
            new StuckRun(
                row.run().workflowId(),
                row.workflowType(),
                cause,
                row.started(),
                found(row.run(), cause)));
    return stuck;
  }

  private String found(RunKey run, StuckRun.Cause cause) {
    return switch (cause) {
      case TASKS_FAILING -> "its workflow task keeps failing: " + lastFailure(run);
      case NO_POLLERS -> "no worker is polling its task queue";
      case NOT_PICKED_UP ->
          "no worker is picking it up; it may be pinned to a worker version in Temporal";
      case PAUSED -> "one of its activities is paused in Temporal";
    };
  }

  /** The failure of the run's workflow task. The history contains only the first attempt. */
  private String lastFailure(RunKey run) {
    return temporal
        .blockingStub()
        .getWorkflowExecutionHistoryReverse(
            GetWorkflowExecutionHistoryReverseRequest.newBuilder()
                .setNamespace(namespace)
                .setMaximumPageSize(EVENTS_SEARCHED)
                .setExecution(
                    WorkflowExecution.newBuilder()
                        .setWorkflowId(run.workflowId())
                        .setRunId(run.runId()))
                .build())
        .getHistory()
        .getEventsList()
        .stream()
        .filter(HistoryEvent::hasWorkflowTaskFailedEventAttributes)
        .map(event -> event.getWorkflowTaskFailedEventAttributes().getFailure().getMessage())
        .findFirst()
        .orElse("the worker does not answer");
  }

  List<RunListEntry> listByWorkflowId(String workflowId, int limit) {
    String quoted = workflowId.replace("\\", "\\\\").replace("'", "\\'");
    return infos("WorkflowId = '%s'".formatted(quoted), TemporalRunClient.ListFilter.ALL, limit)
        .stream()
        .filter(info -> info.getExecution().getWorkflowId().equals(workflowId))
        .map(info -> toEntry(info, Set.of()))
        .toList();
  }

  private List<WorkflowExecutionInfo> infos(TemporalRunClient.ListFilter listFilter, int limit) {
    return infos(
        listFilter == TemporalRunClient.ListFilter.OPEN ? "ExecutionStatus = 'Running'" : "",
        listFilter,
        limit);
  }

  private List<WorkflowExecutionInfo> infos(
      String query, TemporalRunClient.ListFilter listFilter, int limit) {
    ListWorkflowExecutionsRequest.Builder asked =
        ListWorkflowExecutionsRequest.newBuilder()
            .setNamespace(namespace)
            .setPageSize(limit)
            .setQuery(query);
    try {
      return temporal.blockingStub().listWorkflowExecutions(asked.build()).getExecutionsList();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.UNIMPLEMENTED) throw e;
      return listOnTestServer(listFilter, limit);
    }
  }

  /** The Java test server, which {@code demo} may use, supports only the older list requests. */
  private List<WorkflowExecutionInfo> listOnTestServer(
      TemporalRunClient.ListFilter listFilter, int limit) {
    List<WorkflowExecutionInfo> infos =
        new ArrayList<>(
            temporal
                .blockingStub()
                .listOpenWorkflowExecutions(
                    ListOpenWorkflowExecutionsRequest.newBuilder()
                        .setNamespace(namespace)
                        .setMaximumPageSize(limit)
                        .build())
                .getExecutionsList());
    if (listFilter == TemporalRunClient.ListFilter.ALL) {
      infos.addAll(
          temporal
              .blockingStub()
              .listClosedWorkflowExecutions(
                  ListClosedWorkflowExecutionsRequest.newBuilder()
                      .setNamespace(namespace)
                      .setMaximumPageSize(limit)
                      .build())
              .getExecutionsList());
    }
    infos.sort(
        Comparator.comparing((WorkflowExecutionInfo info) -> toInstant(info.getStartTime()))
            .reversed());
    return infos;
  }

  private RunListEntry toEntry(WorkflowExecutionInfo info, Set<StuckRun.Cause> flags) {
    return new RunListEntry(
        TemporalRunClient.toRunKey(info.getExecution()),
        info.getType().getName(),
        state(info.getStatus()),
        volumeOf(info),
        toInstant(info.getStartTime()),
        info.hasCloseTime() ? Optional.of(toInstant(info.getCloseTime())) : Optional.empty(),
        flags);
  }

  private static RunListEntry.State state(WorkflowExecutionStatus status) {
    return switch (status) {
      case WORKFLOW_EXECUTION_STATUS_COMPLETED -> RunListEntry.State.COMPLETED;
      case WORKFLOW_EXECUTION_STATUS_FAILED -> RunListEntry.State.FAILED;
      case WORKFLOW_EXECUTION_STATUS_CANCELED -> RunListEntry.State.CANCELLED;
      case WORKFLOW_EXECUTION_STATUS_TERMINATED -> RunListEntry.State.TERMINATED;
      case WORKFLOW_EXECUTION_STATUS_TIMED_OUT -> RunListEntry.State.TIMED_OUT;
      default -> RunListEntry.State.RUNNING;
    };
  }

  /**
   * The volume of a run, taken from the memo, which is set in the run's first step. For an older
   * run, falls back to the search attribute, or to a workflow id such as full-backup/vol0.
   */
  private static Optional<String> volumeOf(WorkflowExecutionInfo info) {
    Payload attribute =
        info.getMemo()
            .getFieldsOrDefault(
                RunSearchAttributes.MEMO_VOLUME,
                info.getSearchAttributes()
                    .getIndexedFieldsMap()
                    .get(RunSearchAttributes.VOLUME.getName()));
    if (attribute != null) {
      try {
        return Optional.of(
            Cbor.jsonMapper().readValue(attribute.getData().toByteArray(), String.class));
      } catch (IOException e) {
        return Optional.empty();
      }
    }
    String[] parts = info.getExecution().getWorkflowId().split("/", 3);
    return parts.length < 2 ? Optional.empty() : Optional.of(parts[1]);
  }

  private Set<StuckRun.Cause> flags(WorkflowExecutionInfo info) {
    if (state(info.getStatus()) != RunListEntry.State.RUNNING) return Set.of();
    return LatestRunInfo.find(
            temporal,
            namespace,
            info.getExecution().getWorkflowId(),
            info.getExecution().getRunId())
        .map(run -> flags(run.description()))
        .orElse(Set.of());
  }

  private Set<StuckRun.Cause> flags(DescribeWorkflowExecutionResponse described) {
    Set<StuckRun.Cause> flags = EnumSet.noneOf(StuckRun.Cause.class);
    if (described.getPendingWorkflowTask().getAttempt() >= TASK_ATTEMPTS_FAILING) {
      flags.add(StuckRun.Cause.TASKS_FAILING);
    }
    String queue = described.getExecutionConfig().getTaskQueue().getName();
    if (!polled.computeIfAbsent(queue, this::hasRecentPoller)) flags.add(StuckRun.Cause.NO_POLLERS);
    if (flags.isEmpty() && isWaiting(described.getPendingWorkflowTask()))
      flags.add(StuckRun.Cause.NOT_PICKED_UP);
    if (described.getPendingActivitiesList().stream().anyMatch(PendingActivityInfo::getPaused))
      flags.add(StuckRun.Cause.PAUSED);
    return flags;
  }

  private boolean isWaiting(PendingWorkflowTaskInfo task) {
    return task.getState() == PendingWorkflowTaskState.PENDING_WORKFLOW_TASK_STATE_SCHEDULED
        && toInstant(task.getScheduledTime()).isBefore(env.now().minus(TASK_PICKUP_TIMEOUT));
  }

  /** Whether a worker has polled that queue within the last minute or so. */
  boolean hasRecentPoller(String queue) {
    try {
      var response =
          temporal
              .blockingStub()
              .describeTaskQueue(
                  DescribeTaskQueueRequest.newBuilder()
                      .setNamespace(namespace)
                      .setTaskQueue(TaskQueue.newBuilder().setName(queue))
                      .setTaskQueueType(TaskQueueType.TASK_QUEUE_TYPE_WORKFLOW)
                      .build());
      Instant oldest = env.now().minus(POLLER_GONE_AFTER);
      return response.getPollersList().stream()
          .map(PollerInfo::getLastAccessTime)
          .anyMatch(seen -> toInstant(seen).isAfter(oldest));
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNIMPLEMENTED)
        return true; // The test server does not implement this.
      throw e;
    }
  }

  static Instant toInstant(Timestamp timestamp) {
    return Instant.ofEpochSecond(timestamp.getSeconds(), timestamp.getNanos());
  }
}
