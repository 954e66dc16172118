package io.backstay.workflow.core;

import io.backstay.activity.ApplicationFailures;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.temporal.client.WorkflowExecutionAlreadyStarted;
import io.temporal.failure.ChildWorkflowFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.ChildWorkflowOptions;
import io.temporal.workflow.Workflow;

/** Starts a child run and waits for it. For workflow code only. */
public final class ChildRunner {
  private ChildRunner() {}

  /** Runs the child as the parent's only current step, so that the child's progress is shown. */
  public static <R> R run(
      RunProgressLog progressLog, String id, RunInput<?> input, Class<R> result) {
    progressLog.beginStep("running: " + input.summary(), id);
    return run(input.workflowType(), id, input.summary(), input, result);
  }

  /**
   * @param input the child's input
   * @throws TemporalFailure the failure of the child; {@code already-running} if another run has
   *     that id
   */
  public static <R> R run(String type, String id, String summary, Object input, Class<R> result) {
    var options =
        ChildWorkflowOptions.newBuilder()
            .setWorkflowId(id)
            .setStaticSummary(SummaryTruncator.toSummaryLine(summary))
            .build();
    try {
      return Workflow.newUntypedChildWorkflowStub(type, options).execute(result, input);
    } catch (ChildWorkflowFailure e) {
      if (e.getCause() instanceof WorkflowExecutionAlreadyStarted)
        throw ApplicationFailures.of(
            ErrorInfo.of(ErrorCode.ALREADY_RUNNING, id + " is running already")
                .attempted("start " + summary)
                .next(
                    "wait for it (backstay run wait %1$s) or cancel it (backstay run cancel %1$s)"
                        .formatted(id)));
      throw e.getCause() instanceof TemporalFailure cause ? cause : e;
    }
  }
}
