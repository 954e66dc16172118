package io.backstay.client.schedule;

import io.backstay.model.Names;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A schedule that starts a run for each matching volume.
 *
 * @param volumes names and patterns, separated by commas
 * @param when the run times; an interval must be at least one minute
 * @param with input fields for each run, such as {@code to} or {@code rateLimit}
 * @param concurrency maximum number of volumes processed concurrently on each storage server; empty
 *     for the default
 */
public record ScheduleSpec(
    String name,
    ScheduledRunKind kind,
    String volumes,
    Recurrence when,
    Map<String, Object> with,
    Optional<Integer> concurrency) {
  public ScheduleSpec {
    if (when instanceof Recurrence.Every every) requireMinimumInterval(every.interval());
    if (kind == ScheduledRunKind.DRILL_VM
        && !Stream.of(volumes.split(","))
            .allMatch(
                selector -> selector.strip().startsWith(Names.VM) || selector.strip().equals("*")))
      throw new IllegalArgumentException(
          "drill-vm needs whole virtual machines, such as --volumes vm:web or --volumes 'vm:*'");
    with = new ForEachVolumeWorkflow.Input(volumes, kind.workflow, with).with();
  }

  /**
   * @throws IllegalArgumentException if the interval is shorter than one minute
   */
  public static void requireMinimumInterval(Duration interval) {
    if (interval.compareTo(Duration.ofMinutes(1)) < 0)
      throw new IllegalArgumentException(
          "the interval must be at least 1m; got %ds".formatted(interval.toSeconds()));
  }

  /**
   * @param limit null for the default
   */
  public static void requireValidConcurrency(Integer limit) {
    if (limit != null && (limit < 1 || limit > ForEachVolumeWorkflow.Input.CONCURRENCY_MAX))
      throw new IllegalArgumentException(
          "--at-once must be between 1 and %d; got %d"
              .formatted(ForEachVolumeWorkflow.Input.CONCURRENCY_MAX, limit));
  }
}
