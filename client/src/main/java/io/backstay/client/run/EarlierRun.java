package io.backstay.client.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.CommandError;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunListEntry;
import io.backstay.worker.RunOutcome;
import io.backstay.worker.TemporalRunClient;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * An earlier run with the workflow id of the run being shown.
 *
 * @param result present if the run completed
 * @param error present otherwise
 */
public record EarlierRun(
    String runId,
    RunListEntry.State state,
    Instant started,
    Optional<Instant> ended,
    Optional<JsonNode> result,
    Optional<CommandError> error) {
  private static final int RUNS_MAX = 10;

  /**
   * A generous limit, because runs newer than the one being shown come first in Temporal's list.
   */
  private static final int LISTED_MAX = 100;

  static List<EarlierRun> listBefore(RunListEntry shown, TemporalRunClient runs)
      throws UnreachableException {
    List<EarlierRun> earlier = new ArrayList<>();
    for (RunListEntry row : runs.listByWorkflowId(shown.run().workflowId(), LISTED_MAX)) {
      // Temporal rounds times in lists, so the run being shown must also be excluded by id.
      if (row.run().equals(shown.run()) || !row.started().isBefore(shown.started())) continue;
      earlier.add(of(row, outcome(row, runs)));
      if (earlier.size() == RUNS_MAX) break;
    }
    return earlier;
  }

  /** Fetches the outcome of completed and failed runs only; for the others, the state is enough. */
  private static Optional<RunOutcome> outcome(RunListEntry row, TemporalRunClient runs)
      throws UnreachableException {
    return switch (row.state()) {
      case COMPLETED, FAILED -> runs.await(row.run(), Duration.ZERO);
      case RUNNING, CANCELLED, TERMINATED, TIMED_OUT -> Optional.empty();
    };
  }

  private static EarlierRun of(RunListEntry row, Optional<RunOutcome> outcome) {
    return new EarlierRun(
        row.run().runId(),
        row.state(),
        row.started(),
        row.ended(),
        outcome.flatMap(RunReport::result),
        outcome.flatMap(RunReport::error));
  }
}
