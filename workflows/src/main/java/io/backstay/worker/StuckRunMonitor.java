package io.backstay.worker;

import io.backstay.model.StuckRun;
import java.util.List;
import java.util.function.Supplier;

/**
 * Reports the runs that two consecutive checks found to be stuck. One check is not enough: right
 * after Temporal has started, it knows no pollers yet, so every open run seems to be stuck.
 */
final class StuckRunMonitor {
  private final Supplier<List<StuckRun>> lister;
  private List<StuckRun> suspected = List.of();
  private volatile List<StuckRun> confirmed = List.of();

  StuckRunMonitor(Supplier<List<StuckRun>> lister) {
    this.lister = lister;
  }

  /** If listing fails, the suspected runs are forgotten, because Temporal may be restarting. */
  void check() {
    List<StuckRun> previous = suspected;
    suspected = List.of();
    suspected = lister.get();
    confirmed =
        suspected.stream()
            .filter(run -> previous.stream().anyMatch(other -> isSameRun(run, other)))
            .toList();
  }

  List<StuckRun> stuckRuns() {
    return confirmed;
  }

  private static boolean isSameRun(StuckRun run, StuckRun other) {
    return run.workflowId().equals(other.workflowId()) && run.since().equals(other.since());
  }
}
