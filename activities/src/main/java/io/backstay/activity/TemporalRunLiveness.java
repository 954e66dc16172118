package io.backstay.activity;

import io.grpc.StatusRuntimeException;
import io.temporal.serviceclient.WorkflowServiceStubs;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link RunLiveness} by querying Temporal. */
public final class TemporalRunLiveness implements RunLiveness {
  private static final Logger LOG = LoggerFactory.getLogger(TemporalRunLiveness.class);

  private final WorkflowServiceStubs temporal;
  private final String namespace;

  public TemporalRunLiveness(WorkflowServiceStubs temporal, String namespace) {
    this.temporal = temporal;
    this.namespace = namespace;
  }

  @Override
  public boolean isOpen(String workflowId, String originalRunId) {
    try {
      return LatestRunInfo.find(temporal, namespace, workflowId, "")
          .filter(LatestRunInfo::isOpen)
          .filter(run -> run.originalRunId().equals(originalRunId))
          .isPresent();
    } catch (StatusRuntimeException e) {
      LOG.warn("cannot determine whether {} is still running: {}", workflowId, e.getMessage());
      return true;
    }
  }
}
