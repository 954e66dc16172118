package io.backstay.model;

import java.time.Instant;
import java.util.Objects;

/**
 * A Temporal run that cannot continue on its own.
 *
 * @param workflowType such as "FullBackup"
 * @param since start of the run
 * @param found Temporal's human-readable explanation
 */
public record StuckRun(
    String workflowId, String workflowType, Cause cause, Instant since, String found) {
  /** Why the run is stuck. */
  public enum Cause {
    /** The run's workflow tasks keep failing, because of a bug or a worker from another release. */
    TASKS_FAILING,
    /** No worker polls the run's task queue. */
    NO_POLLERS,
    /** Workers poll the queue but ignore the run, which may be pinned to another worker version. */
    NOT_PICKED_UP,
    /** One of the run's activities was paused in Temporal. */
    PAUSED
  }

  public StuckRun {
    Objects.requireNonNull(workflowId, "workflowId");
    Objects.requireNonNull(cause, "cause");
  }
}
