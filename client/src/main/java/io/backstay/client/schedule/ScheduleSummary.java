package io.backstay.client.schedule;

import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.OverdueChecker;
import io.backstay.policy.PerServerRunLimiter;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunOutcome;
import io.backstay.worker.TemporalRunClient;
import io.backstay.worker.TemporalScheduleStore.ScheduleStatus;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A schedule with its next and its last run.
 *
 * @param with options passed to each run
 * @param concurrency maximum number of volumes processed concurrently on each server
 * @param next empty if the schedule is paused, or Temporal is unreachable
 * @param outcome outcome of the last run: running, completed, or why it failed; empty if there was
 *     none, or if its history has expired
 * @param missed number of runs that never started because Temporal was down for too long
 */
public record ScheduleSummary(
    String schedule,
    String run,
    Map<String, Object> with,
    String volumes,
    String when,
    int concurrency,
    boolean paused,
    Optional<Instant> next,
    Optional<Instant> last,
    Optional<String> outcome,
    long missed) {

  static ScheduleSummary of(ScheduleRecord record) {
    return new ScheduleSummary(
        record.name(),
        ScheduledRunKind.externalName(record.run()),
        displayOptions(record.with()),
        record.volumes(),
        OverdueChecker.describeRecurrence(record.when()),
        record.concurrency().orElse(PerServerRunLimiter.CONCURRENCY_DEFAULT),
        record.paused(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        0);
  }

  static ScheduleSummary of(
      ScheduleRecord record, Optional<ScheduleStatus> found, TemporalRunClient runs)
      throws UnreachableException, BackstayException {
    ScheduleSummary plain = of(record);
    if (found.isEmpty()) return plain;
    ScheduleStatus known = found.get();
    return new ScheduleSummary(
        plain.schedule,
        plain.run,
        plain.with,
        plain.volumes,
        plain.when,
        plain.concurrency,
        known.paused(),
        known.paused() ? Optional.empty() : known.next(),
        known.last(),
        known.lastRun().isPresent() ? outcome(runs, known.lastRun().get()) : Optional.empty(),
        known.missed());
  }

  private static Map<String, Object> displayOptions(Map<String, Object> with) {
    Map<String, Object> shown = new TreeMap<>(with);
    shown.remove("grant");
    return shown;
  }

  private static Optional<String> outcome(TemporalRunClient runs, RunKey run)
      throws UnreachableException {
    if (runs.findOpen(run.workflowId()).isPresent()) return Optional.of("running");
    return runs.findOutcome(run)
        .map(outcome ->
            switch (outcome) {
              case RunOutcome.Completed done ->
                  completed(done.resultAs(ForEachVolumeWorkflow.Result.class));
              case RunOutcome.Failed failed ->
                  "%s: %s".formatted(failed.error().message(), failed.error().found());
              case RunOutcome.Cancelled _ -> "cancelled";
              case RunOutcome.Terminated _ -> "terminated";
            });
  }

  private static String completed(ForEachVolumeWorkflow.Result result) {
    return result.skipped().isEmpty()
        ? "completed"
        : "completed; skipped these busy volumes: " + Names.formatFirstFew(result.skipped());
  }
}
