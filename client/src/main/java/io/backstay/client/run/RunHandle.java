package io.backstay.client.run;

import io.backstay.client.connection.Connection;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunKey;
import io.backstay.worker.Started;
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
  private static final Duration ASK_EVERY = Duration.ofSeconds(5);

  private final Connection connection;
  private final Started started;
  private final Class<R> type;

  RunHandle(Connection connection, Started started, Class<R> type) {
    this.connection = connection;
    this.started = started;
    this.type = type;
  }

  public RunKey key() {
    return started.run();
  }

  /** Whether the run is new, or was already running with the same input. */
  public Started.How how() {
    return started.how();
  }

  /**
   * Waits indefinitely for the run to finish, even while Temporal is down.
   *
   * @throws RefusedException if the run failed or was cancelled
   */
  public Completed<R> await() throws RefusedException, IOException, InterruptedException {
    return await(ASK_EVERY, _ -> {});
  }

  /**
   * Like {@link #await()}, but also reports progress at this interval.
   *
   * @param progress called on another thread
   */
  public Completed<R> await(Duration interval, Consumer<RunProgress> progress)
      throws RefusedException, IOException, InterruptedException {
    Outcome outcome = new RunFollower(connection, interval, progress).follow(started);
    if (!(outcome instanceof Outcome.Completed done)) throw new RefusedException(refusal(outcome));
    return new Completed<>(done.run().workflowId(), done.run().runId(), done.as(type));
  }

  /** Whether the run finishes within this time, with any outcome. */
  public boolean endsWithin(Duration limit) throws UnreachableException {
    return connection.runs().await(started, limit).isPresent();
  }

  static Refusal refusal(Outcome outcome) {
    return switch (outcome) {
      case Outcome.Failed failed -> failed.refusal();
      case Outcome.Cancelled cancelled ->
          Refusal.of(RefusalCode.CANCELLED, "the run was cancelled")
              .found(cancelled.reason())
              .next(left(cancelled.run().workflowId()));
      case Outcome.Terminated terminated ->
          Refusal.of(RefusalCode.CANCELLED, "the run was terminated")
              .found(terminated.reason())
              .next("repeat the command to resume");
      case Outcome.Completed completed ->
          throw new IllegalStateException(completed.run() + " was not refused");
    };
  }

  /** Explains which data remains on disk after a run is cancelled. */
  public static String left(String workflowId) {
    return RestoreWorkflow.Input.target(workflowId)
        .map(
            "the data written so far remains in %1$s.partial, or in %1$s if that target already existed; repeat the command to resume"
                ::formatted)
        .orElse("the data copied so far is kept; repeat the command to resume");
  }
}
