package io.backstay.client.schedule;

import io.backstay.model.Names;
import io.backstay.model.RefusedException;
import io.backstay.model.ScheduleRecord;
import io.backstay.policy.Lateness;
import io.backstay.policy.Turns;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import io.backstay.worker.TemporalSchedules.Found;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A schedule with its next and its last run.
 *
 * @param with options passed to each run
 * @param atOnce maximum number of volumes processed concurrently on each server
 * @param next empty if the schedule is paused, or Temporal is unreachable
 * @param outcome outcome of the last run: running, completed, or why it failed
 * @param missed number of runs that never started because Temporal was down for too long
 */
public record ListedSchedule(
    String schedule,
    String run,
    Map<String, Object> with,
    String volumes,
    String when,
    int atOnce,
    boolean paused,
    Optional<Instant> next,
    Optional<Instant> last,
    Optional<String> outcome,
    long missed) {

  static ListedSchedule of(ScheduleRecord record) {
    return new ListedSchedule(
        record.name(),
        RunKind.word(record.run()),
        shown(record.with()),
        record.volumes(),
        Lateness.words(record.when()),
        record.atOnce().orElse(Turns.AT_ONCE_DEFAULT),
        record.paused(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        0);
  }

  static ListedSchedule of(ScheduleRecord record, Optional<Found> found, Runs runs)
      throws UnreachableException, RefusedException {
    ListedSchedule plain = of(record);
    if (found.isEmpty()) return plain;
    Found known = found.get();
    return new ListedSchedule(
        plain.schedule,
        plain.run,
        plain.with,
        plain.volumes,
        plain.when,
        plain.atOnce,
        known.paused(),
        known.paused() ? Optional.empty() : known.next(),
        known.last(),
        known.lastRun().isPresent()
            ? Optional.of(outcome(runs, known.lastRun().get()))
            : Optional.empty(),
        known.missed());
  }

  private static Map<String, Object> shown(Map<String, Object> with) {
    Map<String, Object> shown = new TreeMap<>(with);
    shown.remove("grant");
    return shown;
  }

  private static String outcome(Runs runs, RunKey run) throws UnreachableException {
    return runs.await(run, Duration.ofMillis(1))
        .map(outcome ->
            switch (outcome) {
              case Outcome.Completed done -> completed(done.as(ForEachVolumeWorkflow.Result.class));
              case Outcome.Failed failed ->
                  "%s: %s".formatted(failed.refusal().message(), failed.refusal().found());
              case Outcome.Cancelled _ -> "cancelled";
              case Outcome.Terminated _ -> "terminated";
            })
        .orElse("running");
  }

  private static String completed(ForEachVolumeWorkflow.Result result) {
    return result.skipped().isEmpty()
        ? "completed"
        : "completed; skipped these busy volumes: " + Names.some(result.skipped());
  }
}
