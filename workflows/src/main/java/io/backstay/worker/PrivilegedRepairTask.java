package io.backstay.worker;

import com.google.protobuf.ByteString;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.recovery.PrivilegedRepairActivities;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.grpc.StatusRuntimeException;
import io.temporal.api.taskqueue.v1.TaskQueue;
import io.temporal.api.workflowservice.v1.PollActivityTaskQueueRequest;
import io.temporal.api.workflowservice.v1.RecordActivityTaskHeartbeatRequest;
import io.temporal.api.workflowservice.v1.RespondActivityTaskCompletedRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * The {@link PrivilegedRepairActivities} task of one run, while this process executes it. The SDK's
 * worker is not used, because the task may prompt on the terminal, and a command should start
 * quickly.
 */
public final class PrivilegedRepairTask implements AutoCloseable {
  /** Longer than the run waits for a command. */
  private static final Duration POLL_TIMEOUT = Duration.ofSeconds(12);

  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(2);
  private static final String IDENTITY = "backstay recover run";

  private final WorkflowServiceStubs temporal;
  private final String namespace;
  private final ByteString token;
  private final PeriodicTask heartbeats;

  private PrivilegedRepairTask(
      WorkflowServiceStubs temporal, String namespace, ByteString token, Env env) {
    this.temporal = temporal;
    this.namespace = namespace;
    this.token = token;
    this.heartbeats =
        new PeriodicTask(env, "send heartbeats", HEARTBEAT_INTERVAL, this::heartbeat).start();
  }

  /** Empty if the run does not offer the task in time, or if Temporal is unreachable. */
  static Optional<PrivilegedRepairTask> claim(
      WorkflowServiceStubs temporal, String namespace, String workflowId, Env env) {
    var request =
        PollActivityTaskQueueRequest.newBuilder()
            .setNamespace(namespace)
            .setIdentity(IDENTITY)
            .setTaskQueue(
                TaskQueue.newBuilder().setName(PrivilegedRepairActivities.taskQueue(workflowId)))
            .build();
    try {
      ByteString token =
          temporal
              .blockingStub()
              .withDeadlineAfter(POLL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
              .pollActivityTaskQueue(request)
              .getTaskToken();
      return token.isEmpty()
          ? Optional.empty()
          : Optional.of(new PrivilegedRepairTask(temporal, namespace, token, env));
    } catch (StatusRuntimeException e) {
      return Optional.empty();
    }
  }

  private void heartbeat() {
    try {
      temporal
          .blockingStub()
          .recordActivityTaskHeartbeat(
              RecordActivityTaskHeartbeatRequest.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity(IDENTITY)
                  .setTaskToken(token)
                  .build());
    } catch (StatusRuntimeException e) {
      // Without heartbeats, the run continues as if no command were attached.
    }
  }

  public void complete(RepairResult repairs) {
    try {
      temporal
          .blockingStub()
          .respondActivityTaskCompleted(
              RespondActivityTaskCompletedRequest.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity(IDENTITY)
                  .setTaskToken(token)
                  .setResult(RunPayloads.converter().toPayloads(repairs).orElseThrow())
                  .build());
    } catch (StatusRuntimeException e) {
      // The task times out, and the run's own diagnosis finds that the servers are back.
    }
  }

  @Override
  public void close() {
    heartbeats.cancel();
  }
}
