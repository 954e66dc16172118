package io.backstay.worker;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.activity.ApplicationFailures;
import io.backstay.workflow.core.RunStatus;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The facts about a run for {@code run show}.
 *
 * @param originalRunId id of the run before any reset; the operation ids at the servers begin with
 *     it
 * @param input the input without its grant
 * @param status the run's current step; empty if no worker responds, or the run has ended
 * @param waiting one entry for each failed activity that will be retried, such as "waiting for a0
 *     since 02:13:07Z: connection refused (attempt 12)"
 * @param outcome present if the run has finished
 */
public record RunDescription(
    RunListEntry row,
    String originalRunId,
    JsonNode input,
    Optional<RunStatus> status,
    List<RetryingActivity> waiting,
    Optional<RunOutcome> outcome) {

  /**
   * @param activity name of the activity
   * @param attempt number of the next attempt, at least 2
   * @param since time of the first failure or first attempt
   * @param unreachableServer present if the cause is a server that does not respond
   */
  public record RetryingActivity(
      String activity,
      int attempt,
      Instant since,
      String cause,
      Optional<ApplicationFailures.UnreachableServer> unreachableServer) {
    @Override
    public String toString() {
      return "%s since %s: %s (attempt %d)".formatted(activity, since, cause, attempt);
    }
  }

  public RunDescription {
    Objects.requireNonNull(row, "row");
    Objects.requireNonNull(originalRunId, "originalRunId");
    Objects.requireNonNull(input, "input");
    waiting = List.copyOf(waiting);
  }
}
