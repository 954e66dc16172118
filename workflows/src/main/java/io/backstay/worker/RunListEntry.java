package io.backstay.worker;

import io.backstay.model.StuckRun;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * One line of {@code run list}.
 *
 * @param workflowType such as "FullBackup"
 * @param volume empty if neither the run's id nor its search attributes name a volume
 * @param ended present if the run has finished
 * @param flags reasons why the run cannot continue
 */
public record RunListEntry(
    RunKey run,
    String workflowType,
    State state,
    Optional<String> volume,
    Instant started,
    Optional<Instant> ended,
    Set<StuckRun.Cause> flags) {

  /** The state from Temporal. */
  public enum State {
    RUNNING,
    COMPLETED,
    FAILED,
    CANCELLED,
    TERMINATED,
    TIMED_OUT;

    /** The name in output, such as "timed out". */
    public String description() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  public RunListEntry {
    Objects.requireNonNull(run, "run");
    Objects.requireNonNull(workflowType, "workflowType");
    Objects.requireNonNull(state, "state");
    Objects.requireNonNull(started, "started");
    flags = Set.copyOf(flags);
  }
}
