package io.backstay.client.run;

import io.backstay.client.connection.ClientConnection;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunOutcome;
import io.backstay.worker.StartResult;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Consumer;

/**
 * A run that has been started. The run is independent of the caller and survives the restart of any
 * process.
 *
 * @param <R> the result type
 */
public final class RunHandle<R> {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  private final ClientConnection connection;
  private final StartResult started;
  private final Class<R> type;

  RunHandle(ClientConnection connection, StartResult started, Class<R> type) {
    this.connection = connection;
    this.started = started;
    this.type = type;
  }

  public RunKey key() {
    return started.run();
  }

  /** Whether the run is new, or was already running with the same input. */
  public StartResult.StartedOrAttached startMode() {
    return started.mode();
  }

  /**
   * Waits indefinitely for the run to finish, even while Temporal is down.
   *
   * @throws BackstayException if the run failed or was cancelled
   */
  public CompletedRun<R> await() throws BackstayException, IOException, InterruptedException {
    return await(POLL_INTERVAL, _ -> {});
  }

  /**
   * Like {@link #await()}, but also reports progress at this interval.
   *
   * @param progress called on another thread
   */
  public CompletedRun<R> await(Duration interval, Consumer<RunProgress> progress)
      throws BackstayException, IOException, InterruptedException {
    RunOutcome outcome = new RunFollower(connection, interval, progress).follow(started);
    if (!(outcome instanceof RunOutcome.Completed done))
      throw new BackstayException(errorOf(outcome));
    return new CompletedRun<>(done.run().workflowId(), done.run().runId(), done.resultAs(type));
  }

  /** Whether the run finishes within this time, with any outcome. */
  public boolean endsWithin(Duration limit) throws UnreachableException {
    return connection.temporalRunClient().await(started, limit).isPresent();
  }

  static ErrorInfo errorOf(RunOutcome outcome) {
    return switch (outcome) {
      case RunOutcome.Failed failed -> failed.error();
      case RunOutcome.Cancelled cancelled ->
          ErrorInfo.of(ErrorCode.CANCELLED, "the run was cancelled")
              .found(cancelled.reason())
              .next(describeDataLeftByCancel(cancelled.run().workflowId()));
      case RunOutcome.Terminated terminated ->
          ErrorInfo.of(ErrorCode.CANCELLED, "the run was terminated")
              .found(terminated.reason())
              .next("repeat the command to resume");
      case RunOutcome.Completed completed ->
          throw new IllegalStateException(completed.run() + " was not refused");
    };
  }

  /** Explains which data remains on disk after a run is cancelled. */
  public static String describeDataLeftByCancel(String workflowId) {
    return RestoreWorkflow.Input.destinationFromWorkflowId(workflowId)
        .map(
            "the data written so far remains in %1$s.partial, or in %1$s if that target already existed; repeat the command to resume"
                ::formatted)
        .orElse("the data copied so far is kept; repeat the command to resume");
  }
}
