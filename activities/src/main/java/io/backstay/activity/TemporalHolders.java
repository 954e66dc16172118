package io.backstay.activity;

import io.grpc.StatusRuntimeException;
import io.temporal.serviceclient.WorkflowServiceStubs;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link Holders} by querying Temporal. */
public final class TemporalHolders implements Holders {
  private static final Logger LOG = LoggerFactory.getLogger(TemporalHolders.class);

  private final WorkflowServiceStubs temporal;
  private final String namespace;

  public TemporalHolders(WorkflowServiceStubs temporal, String namespace) {
    this.temporal = temporal;
    this.namespace = namespace;
  }

  @Override
  public boolean isOpen(String workflowId, String originalRunId) {
    try {
      return LatestRun.find(temporal, namespace, workflowId, "")
          .filter(LatestRun::open)
          .filter(run -> run.originalRunId().equals(originalRunId))
          .isPresent();
    } catch (StatusRuntimeException e) {
      LOG.warn("cannot determine whether {} is still running: {}", workflowId, e.getMessage());
      return true;
    }
  }
}
