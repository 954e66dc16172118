package io.backstay.activity;

import io.backstay.platform.Env;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.activity.ActivityInfo;
import io.temporal.client.WorkflowClient;
import io.temporal.client.WorkflowTargetOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends signals from an activity to its own run. A lost signal is harmless. */
final class WorkflowSignalSender {
  private static final Logger LOG = LoggerFactory.getLogger(WorkflowSignalSender.class);

  private WorkflowSignalSender() {}

  /**
   * Uses a separate thread, because the call blocks for a minute if Temporal is unreachable, and
   * the operation must still be watched.
   */
  static void send(ActivityExecutionContext context, Env env, String signal, Object argument) {
    WorkflowClient client = context.getWorkflowClient();
    ActivityInfo info = context.getInfo();
    env.startVirtualThread(
        signal + " of " + info.getWorkflowId(), () -> send(client, info, signal, argument));
  }

  private static void send(
      WorkflowClient client, ActivityInfo info, String signal, Object argument) {
    try {
      client
          .newUntypedWorkflowStub(
              WorkflowTargetOptions.newBuilder()
                  .setWorkflowId(info.getWorkflowId())
                  .setRunId(info.getWorkflowRunId())
                  .build())
          .signal(signal, argument);
    } catch (RuntimeException e) {
      LOG.warn("could not signal {} with {}: {}", info.getWorkflowId(), signal, e.toString());
    }
  }
}
