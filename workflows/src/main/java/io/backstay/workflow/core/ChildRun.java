package io.backstay.workflow.core;

import io.backstay.activity.RefusalFailure;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.temporal.client.WorkflowExecutionAlreadyStarted;
import io.temporal.failure.ChildWorkflowFailure;
import io.temporal.failure.TemporalFailure;
import io.temporal.workflow.ChildWorkflowOptions;
import io.temporal.workflow.Workflow;

/** Starts a child run and waits for it. For workflow code only. */
public final class ChildRun {
  private ChildRun() {}

  /** Runs the child as the parent's only current step, so that the child's progress is shown. */
  public static <R> R run(RunNotes notes, String id, RunInput<?> input, Class<R> result) {
    notes.at("running: " + input.summary(), id);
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
            .setStaticSummary(Summary.of(summary))
            .build();
    try {
      return Workflow.newUntypedChildWorkflowStub(type, options).execute(result, input);
    } catch (ChildWorkflowFailure e) {
      if (e.getCause() instanceof WorkflowExecutionAlreadyStarted)
        throw RefusalFailure.of(
            Refusal.of(RefusalCode.ALREADY_RUNNING, id + " is running already")
                .attempted("start " + summary)
                .next(
                    "wait for it (backstay run wait %1$s) or cancel it (backstay run cancel %1$s)"
                        .formatted(id)));
      throw e.getCause() instanceof TemporalFailure cause ? cause : e;
    }
  }
}
