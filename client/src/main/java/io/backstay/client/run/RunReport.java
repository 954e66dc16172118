package io.backstay.client.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.model.OperationReport;
import io.backstay.model.StuckRun;
import io.backstay.wire.Cbor;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunListEntry;
import io.backstay.worker.RunOutcome;
import io.backstay.workflow.RunType;
import io.backstay.workflow.core.RunStatus;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The state of one run.
 *
 * @param step description of the current step; empty if no worker responds or the run has finished
 * @param operation id of the operation at the server
 * @param progress current progress of that operation
 * @param waiting stalled activities, without duplicates
 * @param result present if the run completed
 * @param error present if it failed
 * @param earlier previous runs with the same id, newest first
 */
public record RunReport(
    String workflowId,
    String runId,
    String workflowType,
    Optional<String> volume,
    RunListEntry.State state,
    Instant started,
    Optional<Instant> ended,
    Set<StuckRun.Cause> flags,
    String originalRunId,
    JsonNode input,
    Optional<String> step,
    Optional<String> plan,
    Optional<String> server,
    Optional<String> operation,
    Optional<Progress> progress,
    List<RunWaitReason> waiting,
    Optional<String> alarm,
    Optional<JsonNode> result,
    Optional<CommandError> error,
    List<EarlierRun> earlier) {

  /** The progress of the current step's operation. */
  public record Progress(
      long bytesDone,
      long bytesTotal,
      long bytesSent,
      long bytesResent,
      Instant started,
      Instant lastProgress) {
    static Progress of(OperationReport report) {
      return new Progress(
          report.bytesDone(),
          report.bytesTotal(),
          report.bytesSent(),
          report.bytesResent(),
          report.started(),
          report.lastProgress());
    }
  }

  /**
   * @param more an additional stalled activity
   */
  static RunReport of(
      RunDescription run,
      Optional<OperationReport> operation,
      List<RunWaitReason> more,
      List<EarlierRun> earlier) {
    RunListEntry row = run.row();
    Set<RunWaitReason> waiting = new LinkedHashSet<>(more);
    operation
        .flatMap(OperationReport::waiting)
        .ifPresent(waitingFor -> waiting.add(RunWaitReason.of(waitingFor)));
    run.waiting().forEach(waitingFor -> waiting.add(RunWaitReason.of(waitingFor)));
    return new RunReport(
        row.run().workflowId(),
        row.run().runId(),
        row.workflowType(),
        row.volume(),
        row.state(),
        row.started(),
        row.ended(),
        row.flags(),
        run.originalRunId(),
        run.input(),
        run.status().map(RunStatus::step),
        run.status().map(RunStatus::plan),
        run.status().map(RunStatus::server),
        run.status().map(RunStatus::operation),
        operation.map(Progress::of),
        List.copyOf(waiting),
        run.status().map(RunStatus::alarm),
        run.outcome().flatMap(RunReport::result),
        run.outcome().flatMap(RunReport::error),
        earlier);
  }

  static Optional<JsonNode> result(RunOutcome outcome) {
    return outcome instanceof RunOutcome.Completed completed
        ? Optional.of(completed.result())
        : Optional.empty();
  }

  static Optional<CommandError> error(RunOutcome outcome) {
    return outcome instanceof RunOutcome.Completed
        ? Optional.empty()
        : Optional.of(CommandError.of(RunHandle.errorOf(outcome)));
  }

  /** The result as the workflow's result type; empty if it is absent or in an unknown format. */
  public Optional<Object> typedResult() {
    try {
      return RunType.byName(workflowType)
          .flatMap(
              type -> result.map(json -> Cbor.jsonMapper().convertValue(json, type.resultType())));
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // The result was written by a different release.
    }
  }
}
