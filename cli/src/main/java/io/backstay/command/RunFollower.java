package io.backstay.command;

import io.backstay.model.OperationReport;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
import io.backstay.terminal.Progress;
import io.backstay.terminal.WaitingFor;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.RunStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Follows a run to its end. It asks the server of the operation for progress (rule K4), so it can
 * show progress even while Temporal or the worker is down.
 */
public final class RunFollower {
  private static final Duration AWAIT_AT_ONCE = Duration.ofSeconds(5);
  private static final Duration TRY_AGAIN_AFTER = Duration.ofSeconds(1);
  private static final WaitingFor A_WORKER = new WaitingFor("a worker", "no worker answers");

  private final Runs runs;
  private final Servers servers;
  private final Time time;
  private final Duration askEvery;
  private final Consumer<Progress.Snapshot> progress;

  /** The last known step of the run. Only the thread that asks writes these fields. */
  private volatile Optional<RunStatus> status = Optional.empty();

  private volatile Optional<WaitingFor> trouble = Optional.empty();

  /**
   * @param progress called by another thread
   */
  public RunFollower(
      Runs runs,
      Servers servers,
      Time time,
      Duration askEvery,
      Consumer<Progress.Snapshot> progress) {
    this.runs = runs;
    this.servers = servers;
    this.time = time;
    this.askEvery = askEvery;
    this.progress = progress;
  }

  /** Waits without a time limit. Temporal may be down for a while. */
  public Outcome follow(Started started) throws InterruptedException {
    String id = started.run().workflowId();
    // The worker knows the current step, but may take many seconds to answer. The server
    // knows the progress. So there are two threads.
    Thread asking = repeat("status of " + id, () -> ask(started.run()));
    Thread watching = repeat("progress of " + id, () -> snapshot(id).ifPresent(progress));
    try {
      while (true) {
        Optional<Outcome> outcome = await(started);
        if (outcome.isPresent()) return outcome.get();
      }
    } finally {
      asking.interrupt();
      watching.interrupt();
      watching.join();
    }
  }

  private Optional<Outcome> await(Started started) throws InterruptedException {
    try {
      return runs.await(started, AWAIT_AT_ONCE);
    } catch (UnreachableException e) {
      time.sleep(TRY_AGAIN_AFTER); // The other thread reports this error.
      return Optional.empty();
    }
  }

  /** A task that is repeated until the run is over. */
  private interface Look {
    void once() throws InterruptedException;
  }

  private Thread repeat(String what, Look look) {
    return time.fork(
        what,
        () -> {
          try {
            while (true) {
              time.sleep(askEvery);
              look.once();
            }
          } catch (InterruptedException | RejectedExecutionException e) {
            // The run is over, and the connection to Temporal may be closed.
          }
        });
  }

  private void ask(RunKey run) {
    try {
      Optional<RunStatus> told = status(run);
      if (told.isPresent()) status = told;
      trouble =
          isToldByServer(told) ? Optional.empty() : trouble(told, runs.waiting(run), time.now());
    } catch (UnreachableException e) {
      trouble = Optional.of(WaitingFor.answerOf("Temporal", e.getMessage()));
    }
  }

  /** The run that does the work now: a recovery starts other runs. */
  private Optional<RunStatus> status(RunKey run) throws UnreachableException {
    Optional<RunStatus> told = runs.status(run);
    Optional<String> child = told.map(RunStatus::child);
    if (child.isEmpty()) return told;
    Optional<RunStatus> its = status(new RunKey(child.get(), ""));
    return its.isPresent() ? its : told;
  }

  private Optional<Progress.Snapshot> snapshot(String id) throws InterruptedException {
    Optional<RunStatus> last = status;
    if (last.isEmpty() || last.get().operation() == null) {
      String step = last.map(RunStatus::step).orElse("starting");
      return Optional.of(new Progress.Snapshot(id, step, 0, 0, trouble));
    }
    String step = last.get().step();
    try {
      OperationReport report = report(last.get());
      Optional<WaitingFor> waiting = report.waiting().map(its -> WaitingFor.of(its, time.now()));
      return Optional.of(
          new Progress.Snapshot(id, step, report.bytesDone(), report.bytesTotal(), waiting));
    } catch (IOException e) {
      WaitingFor away = WaitingFor.answerOf(last.get().server(), e.getMessage());
      return Optional.of(new Progress.Snapshot(id, step, 0, 0, Optional.of(away)));
    } catch (RefusedException e) {
      return Optional.empty(); // The operation has not begun there.
    }
  }

  private OperationReport report(RunStatus status)
      throws IOException, InterruptedException, RefusedException {
    Command watch = new Command.Watch(status.operation(), status.volume());
    Reply reply = GroupConnection.accepted(servers.call(status.server(), watch));
    if (reply instanceof Reply.Operation operation) return operation.report();
    throw new IOException("%s answered %s".formatted(status.server(), reply.words()));
  }

  private static boolean isToldByServer(Optional<RunStatus> told) {
    return told.map(RunStatus::operation).isPresent();
  }

  /**
   * The reason why an activity waits in a step that has no operation at a server, such as planning
   * (rule K4).
   */
  static Optional<WaitingFor> trouble(
      Optional<RunStatus> told, List<RunDescription.Waiting> activities, Instant now) {
    Optional<WaitingFor> waiting =
        activities.stream().findFirst().map(its -> WaitingFor.of(its, now));
    return waiting.isPresent() || told.isPresent() ? waiting : Optional.of(A_WORKER);
  }
}
