package io.backstay.model;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * What the catalog keeps of an open run, so that a worker can start it again if Temporal forgets
 * it.
 *
 * @param originalRunId the id under which servers know the run's operations and reservation
 * @param type workflow type, such as "Restore"
 * @param input Temporal's {@code Payloads} message, at most {@link #BYTES_MAX}
 * @param plan the run's first plan; empty if it has none yet, or if the run plans afresh
 * @param schedule the schedule that started the run
 * @param cancelled whether somebody has cancelled the run. Such a run is never started again
 */
public record OpenRun(
    String workflowId,
    String originalRunId,
    String type,
    Bytes input,
    Instant started,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<SavedPlan> plan,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> schedule,
    boolean cancelled) {

  /**
   * The memo field in Temporal that holds the original run id of a restarted run, as a JSON string.
   */
  public static final String MEMO_ORIGINAL_RUN = "original-run";

  /** Maximum size of a run in CBOR. */
  public static final int BYTES_MAX = 192 * 1024;

  /**
   * @param type simple name of the plan's record
   */
  public record SavedPlan(String type, String json) {
    public SavedPlan {
      Objects.requireNonNull(type, "type");
      Objects.requireNonNull(json, "json");
    }
  }

  public OpenRun {
    Objects.requireNonNull(workflowId, "workflowId");
    Objects.requireNonNull(originalRunId, "originalRunId");
    Objects.requireNonNull(type, "type");
    Objects.requireNonNull(input, "input");
    Objects.requireNonNull(started, "started");
  }

  /** This run with another plan and cancellation flag. */
  public OpenRun withPlanAndCancellation(Optional<SavedPlan> newPlan, boolean isCancelled) {
    return new OpenRun(
        workflowId, originalRunId, type, input, started, newPlan, schedule, isCancelled);
  }
}
