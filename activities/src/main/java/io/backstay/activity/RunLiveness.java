package io.backstay.activity;

/** Checks whether the run that holds a reservation or a point is still open. */
public interface RunLiveness {
  /** Whether the workflow's latest run is open and has this original run id. True if unknown. */
  boolean isOpen(String workflowId, String originalRunId);
}
