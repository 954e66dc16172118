package io.backstay.model;

import java.util.Objects;

/**
 * The Temporal run that requested an operation.
 *
 * @param workflowId such as "full-backup/vol0"; "" if no run requested it
 * @param runId id of this run; it changes when the run is reset in Temporal
 */
public record RequestingRun(String workflowId, String runId) {
  public static final RequestingRun NONE = new RequestingRun("", "");

  public RequestingRun {
    Objects.requireNonNull(workflowId, "workflowId");
    Objects.requireNonNull(runId, "runId");
  }
}
