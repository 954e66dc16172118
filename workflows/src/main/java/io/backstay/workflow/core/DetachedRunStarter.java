package io.backstay.workflow.core;

import io.temporal.api.enums.v1.ParentClosePolicy;
import io.temporal.failure.ChildWorkflowFailure;
import io.temporal.workflow.ChildWorkflowOptions;
import io.temporal.workflow.ChildWorkflowStub;
import io.temporal.workflow.Workflow;
import java.util.Map;

/** Starts a separate run without waiting for it. For workflow code only. */
public final class DetachedRunStarter {
  private DetachedRunStarter() {}

  /**
   * @return false if the same run is already in progress
   */
  public static boolean start(RunInput<?> input) {
    ChildWorkflowStub run =
        Workflow.newUntypedChildWorkflowStub(
            input.workflowType(),
            ChildWorkflowOptions.newBuilder()
                .setWorkflowId(input.workflowId())
                .setMemo(Map.of(RunSearchAttributes.MEMO_INDEPENDENT, true))
                .setStaticSummary(SummaryTruncator.toSummaryLine(input.summary()))
                .setParentClosePolicy(ParentClosePolicy.PARENT_CLOSE_POLICY_ABANDON)
                .build());
    run.executeAsync(Object.class, input);
    try {
      run.getExecution().get();
      return true;
    } catch (ChildWorkflowFailure e) {
      return false;
    }
  }
}
