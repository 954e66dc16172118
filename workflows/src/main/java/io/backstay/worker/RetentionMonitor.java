package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ScheduleRecord;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.retention.RetainWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds retention schedules that keep failing. Other schedules are judged by the points and
 * verifications that they leave at an archive, but a successful retention run may change nothing.
 */
final class RetentionMonitor {
  /** A single failure may be transient, so a schedule is reported only after its second. */
  private static final int FAILED_ROUNDS_MIN = 2;

  private final CatalogScheduleStore catalog;
  private final ScheduleReconciler schedules;
  private final TemporalRunClient runs;

  RetentionMonitor(
      CatalogScheduleStore catalog, ScheduleReconciler schedules, TemporalRunClient runs) {
    this.catalog = catalog;
    this.schedules = schedules;
    this.runs = runs;
  }

  /** The latest error of each failing schedule, by name. Paused schedules do not count. */
  Map<String, String> findFailing() throws BackstayException, IOException, InterruptedException {
    Map<String, String> failing = new TreeMap<>();
    for (ScheduleRecord schedule : catalog.all()) {
      if (schedule.paused() || !schedule.run().equals(RetainWorkflow.TYPE)) continue;
      List<RunKey> rounds =
          schedules
              .findState(schedule.name())
              .map(TemporalScheduleStore.ScheduleStatus::recentRuns)
              .orElse(List.of());
      findRepeatedFailure(rounds).ifPresent(error -> failing.put(schedule.name(), error));
    }
    return failing;
  }

  /** Returns the newest error if at least two runs have failed since the last successful one. */
  private Optional<String> findRepeatedFailure(List<RunKey> newestFirst)
      throws UnreachableException {
    List<String> errors = new ArrayList<>();
    for (RunKey round : newestFirst) {
      RunOutcome outcome = runs.findOutcome(round).orElse(null);
      if (outcome instanceof RunOutcome.Completed) break;
      if (!(outcome instanceof RunOutcome.Failed failed)) continue;
      // A schedule that matches no volume is already reported as "schedule-idle".
      if (failed.error().code() == ErrorCode.UNKNOWN_VOLUME) break;
      errors.add("%s: %s".formatted(failed.error().message(), failed.error().found()));
      if (errors.size() == FAILED_ROUNDS_MIN) return Optional.of(errors.getFirst());
    }
    return Optional.empty();
  }
}
