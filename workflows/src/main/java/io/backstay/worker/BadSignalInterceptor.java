package io.backstay.worker;

import io.temporal.common.interceptors.WorkerInterceptorBase;
import io.temporal.common.interceptors.WorkflowInboundCallsInterceptor;
import io.temporal.common.interceptors.WorkflowInboundCallsInterceptorBase;
import io.temporal.workflow.Workflow;
import org.slf4j.Logger;

/**
 * Drops signals that a run cannot handle. Anyone can send a signal from Temporal's web UI, even
 * without the required input, and an exception in the handler would stop the run permanently.
 */
final class BadSignalInterceptor extends WorkerInterceptorBase {
  private static final Logger LOG = Workflow.getLogger(BadSignalInterceptor.class);

  @Override
  public WorkflowInboundCallsInterceptor interceptWorkflow(WorkflowInboundCallsInterceptor next) {
    return new WorkflowInboundCallsInterceptorBase(next) {
      @Override
      public void handleSignal(SignalInput input) {
        try {
          super.handleSignal(input);
        } catch (RuntimeException e) {
          LOG.warn("dropped the signal {}: {}", input.getSignalName(), e.toString());
        }
      }
    };
  }
}
