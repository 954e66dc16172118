package io.backstay.worker;

import io.backstay.activity.TemporalOutageDetector;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import io.backstay.policy.BatchRunId;
import io.backstay.policy.PerServerRunLimiter;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.core.RunControlActivities;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.activity.Activity;
import io.temporal.api.workflow.v1.WorkflowExecutionInfo;
import io.temporal.api.workflowservice.v1.DescribeWorkflowExecutionRequest;
import io.temporal.api.workflowservice.v1.DescribeWorkflowExecutionResponse;
import io.temporal.client.ActivityCanceledException;
import io.temporal.client.WorkflowClient;
import io.temporal.client.WorkflowException;
import io.temporal.client.WorkflowNotFoundException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link RunControlActivities} with requests to Temporal. */
final class RunControlActivitiesImpl implements RunControlActivities {
  private static final Logger LOG = LoggerFactory.getLogger(RunControlActivitiesImpl.class);

  /** Earlier rounds to check. A few suffice, because each takes over its predecessor's queue. */
  private static final int EARLIER_MAX = 3;

  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(3);

  private final Env env;

  RunControlActivitiesImpl(Env env) {
    this.env = env;
  }

  @Override
  public RoundHandoverResult takeOverRound(long startedMillis) {
    String own = Activity.getExecutionContext().getInfo().getWorkflowId();
    Optional<String> schedule = new BatchRunId(own).scheduleName();
    List<String> earlier = new ArrayList<>();
    for (WorkflowExecutionInfo run : listOpen()) {
      BatchRunId other = new BatchRunId(run.getExecution().getWorkflowId());
      if (other.id().equals(own) || !other.scheduleName().equals(schedule)) continue;
      Instant started = RunLister.toInstant(run.getStartTime());
      if (!other.isContinuation() && started.toEpochMilli() > startedMillis)
        return new RoundHandoverResult(true, List.of());
      earlier.add(other.id());
    }
    return new RoundHandoverResult(
        false,
        earlier.stream()
            .limit(EARLIER_MAX)
            .flatMap(id -> takeQueue(id).stream())
            .distinct()
            .toList());
  }

  private static List<String> takeQueue(String id) {
    ForEachVolumeWorkflow round = client().newWorkflowStub(ForEachVolumeWorkflow.class, id);
    try {
      List<String> queued = round.queued();
      // Signal only if needed: a round may stay open for weeks, and signals grow its history.
      if (!queued.isEmpty()) round.handOver();
      return queued;
    } catch (WorkflowException e) {
      // At worst, both rounds start a run for the same volume, one after the other.
      LOG.info("could not take over from {}: {}", id, e.getMessage());
      return List.of();
    }
  }

  @Override
  public Map<String, PerServerRunLimiter.RunState> findOpenRuns(List<String> types) {
    Map<String, PerServerRunLimiter.RunState> runs = new TreeMap<>();
    for (WorkflowExecutionInfo run : listOpen())
      if (types.contains(run.getType().getName()))
        state(run).ifPresent(state -> runs.put(run.getExecution().getWorkflowId(), state));
    return runs;
  }

  @Override
  public boolean terminate(String workflowId, String reason) {
    try {
      client().newUntypedWorkflowStub(workflowId).terminate(reason);
      return true;
    } catch (WorkflowNotFoundException e) {
      return false;
    }
  }

  @Override
  public String awaitRun(String workflowId) {
    TemporalRunClient runs =
        TemporalRunClient.forNamespace(
            client().getWorkflowServiceStubs(), client().getOptions().getNamespace(), env);
    try {
      RunKey run = runs.requireLatestRun(workflowId);
      Optional<RunOutcome> outcome;
      while ((outcome = runs.await(run, HEARTBEAT_INTERVAL)).isEmpty())
        Activity.getExecutionContext().heartbeat(null);
      return switch (outcome.get()) {
        case RunOutcome.Completed _ -> "";
        case RunOutcome.Failed failed -> failed.error().message();
        case RunOutcome.Cancelled _, RunOutcome.Terminated _ -> "it was cancelled";
      };
    } catch (BackstayException e) {
      return "its outcome is unknown: " + e.getMessage();
    } catch (ActivityCanceledException e) {
      throw TemporalOutageDetector.translateCancellation(e, workflowId + " is still running");
    } catch (UnreachableException e) {
      throw Activity.wrap(e);
    }
  }

  /** Empty if the run has ended since it was listed. */
  private static Optional<PerServerRunLimiter.RunState> state(WorkflowExecutionInfo run) {
    DescribeWorkflowExecutionResponse described;
    try {
      described =
          client()
              .getWorkflowServiceStubs()
              .blockingStub()
              .describeWorkflowExecution(
                  DescribeWorkflowExecutionRequest.newBuilder()
                      .setNamespace(client().getOptions().getNamespace())
                      .setExecution(run.getExecution())
                      .build());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND) return Optional.empty();
      throw e;
    }
    if (described.getWorkflowExecutionInfo().hasCloseTime()) return Optional.empty();
    boolean waits =
        described.getPendingActivitiesList().stream().anyMatch(PendingActivityReader::isWaiting);
    return Optional.of(
        waits ? PerServerRunLimiter.RunState.WAITING : PerServerRunLimiter.RunState.WORKING);
  }

  private List<WorkflowExecutionInfo> listOpen() {
    return new RunLister(
            client().getWorkflowServiceStubs(), client().getOptions().getNamespace(), env)
        .listOpen();
  }

  private static WorkflowClient client() {
    return Activity.getExecutionContext().getWorkflowClient();
  }
}
