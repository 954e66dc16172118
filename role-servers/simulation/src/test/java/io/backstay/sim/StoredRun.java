package io.backstay.sim;

import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** One run of a workflow in the engine. This state survives all workers. */
public final class StoredRun {
  /** The steps of a run. They are deterministic except for the results of the steps. */
  public interface Script {
    Object run(RunAttempt steps) throws BackstayException, CancelledException, InterruptedException;
  }

  /** Thrown when the run stops because it was cancelled. */
  public static final class CancelledException extends Exception {
    private static final long serialVersionUID = 1L;
  }

  private final String workflowId;
  private final String runId;
  private final String volume;
  private final OperationKind kind;
  private final Script script;
  private final long beganNanos;
  private final Map<String, Object> history = new HashMap<>();
  private final SimulatedWakeSignal closed;
  private Optional<SimulatedRunOutcome> outcome = Optional.empty();
  private long endedNanos = Long.MAX_VALUE;
  private boolean cancelRequested;
  private long attempt;

  StoredRun(
      String workflowId,
      String runId,
      String volume,
      OperationKind kind,
      Script script,
      SeededScheduler scheduler) {
    this.workflowId = workflowId;
    this.runId = runId;
    this.volume = volume;
    this.kind = kind;
    this.script = script;
    this.beganNanos = scheduler.nanos();
    this.closed = new SimulatedWakeSignal(scheduler);
  }

  public String workflowId() {
    return workflowId;
  }

  public String runId() {
    return runId;
  }

  public String volume() {
    return volume;
  }

  public OperationKind kind() {
    return kind;
  }

  Script script() {
    return script;
  }

  public long beganNanos() {
    return beganNanos;
  }

  /** The time at which the run ended; infinite while it is running. */
  public long endedNanos() {
    return endedNanos;
  }

  Map<String, Object> history() {
    return history;
  }

  public boolean isOpen() {
    return outcome.isEmpty();
  }

  public Optional<SimulatedRunOutcome> outcome() {
    return outcome;
  }

  public boolean cancelRequested() {
    return cancelRequested;
  }

  public void cancel() {
    cancelRequested = true;
  }

  long attempt() {
    return attempt;
  }

  /** Called when a worker takes over the run: all earlier attempts become invalid. */
  long nextAttempt() {
    return ++attempt;
  }

  void close(SimulatedRunOutcome how, long nanos) {
    if (outcome.isPresent()) return;
    outcome = Optional.of(how);
    endedNanos = nanos;
    closed.signal();
  }

  /** Only one thread may wait. */
  public SimulatedRunOutcome await() throws InterruptedException {
    while (outcome.isEmpty()) closed.await(java.time.Duration.ofDays(10_000));
    return outcome.get();
  }

  @Override
  public String toString() {
    return workflowId + " (" + runId + ")";
  }
}
