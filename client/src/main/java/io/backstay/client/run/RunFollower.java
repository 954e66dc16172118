package io.backstay.client.run;

import io.backstay.client.connection.Connection;
import io.backstay.client.connection.WaitingFor;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.core.RunStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Follows a run until it finishes. Progress comes from the server that executes the operation (rule
 * K4), so it can be shown even while Temporal or the worker is down.
 */
final class RunFollower {
  private static final Duration AWAIT_AT_ONCE = Duration.ofSeconds(5);
  private static final Duration TRY_AGAIN_AFTER = Duration.ofSeconds(1);
  private static final Duration CHECK_CHILDREN_EVERY = Duration.ofSeconds(5);
  private static final int CHILDREN_MAX = 4;
  private static final WaitingFor A_WORKER = new WaitingFor("a worker", "no worker answers");

  private final Connection connection;
  private final Servers servers;
  private final Time time;
  private final Duration askEvery;
  private final Consumer<RunProgress> progress;

  /** The run as Temporal knows it now. It changes if the run is started again (rule C1). */
  private volatile Started current;

  private Optional<String> original = Optional.empty();

  /** The last known step of the run. Only the polling thread writes these fields. */
  private volatile Optional<RunStatus> status = Optional.empty();

  private volatile Optional<WaitingFor> trouble = Optional.empty();
  private Optional<WaitingFor> childTrouble = Optional.empty();
  private Instant nextChildCheck = Instant.MIN;

  /**
   * @param progress called on another thread
   */
  RunFollower(Connection connection, Duration askEvery, Consumer<RunProgress> progress) {
    this.connection = connection;
    this.servers = connection.servers();
    this.time = connection.time();
    this.askEvery = askEvery;
    this.progress = progress;
  }

  /** Waits without a timeout, even while Temporal is down. */
  Outcome follow(Started started) throws InterruptedException {
    String id = started.run().workflowId();
    current = started;
    if (started.how() == Started.How.STARTED) original = Optional.of(started.run().runId());
    // Use two threads: the worker knows the current step but may take many seconds to answer, while
    // the server knows the progress.
    PeriodicTask asking = repeat("get the status of " + id, () -> ask(current.run()));
    PeriodicTask locating =
        new PeriodicTask(time, "find Temporal", AWAIT_AT_ONCE, this::readCatalog).start();
    PeriodicTask watching =
        repeat("get the progress of " + id, () -> snapshot(id).ifPresent(progress));
    try {
      while (true) {
        Optional<Outcome> outcome = await();
        if (outcome.isPresent()) return outcome.get();
      }
    } finally {
      asking.cancel();
      locating.cancel();
      watching.cancel();
      watching.stopAndWait();
    }
  }

  /** The connection learns from the catalog if Temporal has moved to another host (rule C12). */
  private void readCatalog() throws InterruptedException {
    try {
      servers.catalog();
    } catch (IOException | RejectedExecutionException e) {
      // The run needs no catalog to be followed.
    }
  }

  private Optional<Outcome> await() throws InterruptedException {
    try {
      Runs runs = connection.runs();
      if (original.isEmpty()) original = runs.originalRunId(current.run());
      return runs.await(current, AWAIT_AT_ONCE);
    } catch (UnreachableException e) {
      time.sleep(TRY_AGAIN_AFTER); // The other thread reports this error.
      return findAgain();
    }
  }

  /**
   * Follows a run that Temporal has lost. Returns an outcome only if nobody will start it again.
   */
  private Optional<Outcome> findAgain() throws InterruptedException {
    RunKey lost = current.run();
    try {
      Runs runs = connection.runs();
      if (runs.originalRunId(lost).isPresent()) return Optional.empty();
      // The catalog first: a run leaves its list only after Temporal has it.
      String id = original.orElse(lost.runId());
      Optional<OpenRun> listed =
          servers
              .ask(Servers.CATALOG, new Command.ListOpenRuns(), Reply.OpenRuns.class)
              .runs()
              .stream()
              .filter(run -> run.originalRunId().equals(id))
              .findFirst();
      Optional<RunKey> next = runs.continuing(lost.workflowId(), id);
      next.ifPresent(run -> current = new Started(run, current.how(), current.inputHash()));
      if (next.isPresent() || listed.filter(run -> !run.cancelled()).isPresent())
        return Optional.empty();
      return Optional.of(
          listed.isPresent()
              ? new Outcome.Cancelled(lost, "cancelled")
              : new Outcome.Failed(lost, unknownOutcome(), Optional.empty()));
    } catch (IOException | RefusedException e) {
      return Optional.empty();
    }
  }

  private static Refusal unknownOutcome() {
    return Refusal.of(RefusalCode.OUTCOME_UNKNOWN, "the run has ended, but its outcome is unknown")
        .found("Temporal lost its record of the run before this command could read the result")
        .next("check the result with 'backstay status', or repeat the command");
  }

  private PeriodicTask repeat(String name, PeriodicTask.Body body) {
    return new PeriodicTask(time, name, askEvery, body).start();
  }

  private void ask(RunKey run) throws InterruptedException {
    try {
      Optional<RunStatus> told = status(run);
      if (told.isPresent()) status = told;
      if (isToldByServer(told)) {
        trouble = Optional.empty();
        return;
      }
      Optional<WaitingFor> own = trouble(told, connection.runs().waiting(run));
      trouble = own.isPresent() ? own : troubleOfChildren(run);
    } catch (UnreachableException e) {
      trouble = Optional.of(WaitingFor.answerOf("Temporal", e));
    }
  }

  /**
   * What a child run is waiting for, in a run for several volumes. Only the oldest children are
   * checked, because a stuck child soon becomes one of them.
   */
  private Optional<WaitingFor> troubleOfChildren(RunKey run)
      throws UnreachableException, InterruptedException {
    if (time.now().isBefore(nextChildCheck)) return childTrouble;
    nextChildCheck = time.now().plus(CHECK_CHILDREN_EVERY);
    childTrouble = Optional.empty();
    for (RunKey child : connection.runs().children(run).stream().limit(CHILDREN_MAX).toList()) {
      childTrouble = troubleOf(child).map(waiting -> waiting.in(child.workflowId()));
      if (childTrouble.isPresent()) break;
    }
    return childTrouble;
  }

  private Optional<WaitingFor> troubleOf(RunKey child)
      throws UnreachableException, InterruptedException {
    Optional<RunStatus> told = status(child);
    return isToldByServer(told)
        ? progressAtServer(child.workflowId(), told.get()).flatMap(RunProgress::waiting)
        : connection.runs().waiting(child).stream().findFirst().map(WaitingFor::of);
  }

  /** The status of the run's active child, if any (as in a recovery), else of the run itself. */
  private Optional<RunStatus> status(RunKey run) throws UnreachableException {
    Optional<RunStatus> told = connection.runs().status(run);
    Optional<String> child = told.map(RunStatus::child);
    if (child.isEmpty()) return told;
    Optional<RunStatus> status = status(new RunKey(child.get(), ""));
    return status.isPresent() ? status : told;
  }

  private Optional<RunProgress> snapshot(String id) throws InterruptedException {
    Optional<RunStatus> last = status;
    if (isToldByServer(last))
      return progressAtServer(id, last.get()).map(step -> ofRun(last, step));
    String step = last.map(RunStatus::step).orElse("starting");
    return Optional.of(ofRun(last, new RunProgress(id, step, 0, 0, trouble)));
  }

  /** The progress of the current operation; empty if it has not started on its server yet. */
  private Optional<RunProgress> progressAtServer(String id, RunStatus status)
      throws InterruptedException {
    try {
      Command watch = new Command.Watch(status.operation(), status.volume());
      OperationReport report = servers.ask(status.server(), watch, Reply.Operation.class).report();
      return Optional.of(
          new RunProgress(
              id,
              status.step(),
              report.bytesDone(),
              report.bytesTotal(),
              report.waiting().map(WaitingFor::of)));
    } catch (IOException e) {
      return Optional.of(
          new RunProgress(
              id, status.step(), 0, 0, Optional.of(WaitingFor.answerOf(status.server(), e))));
    } catch (RefusedException e) {
      return Optional.empty();
    }
  }

  /**
   * Converts the progress of a step to that of the whole run, if the run knows the step's share.
   */
  static RunProgress ofRun(Optional<RunStatus> status, RunProgress step) {
    return status
        .map(RunStatus::share)
        .map(share ->
            new RunProgress(
                step.workflowId(),
                step.step(),
                share.doneAt(step.bytesDone(), step.bytesTotal()),
                share.totalBytes(),
                step.waiting()))
        .orElse(step);
  }

  private static boolean isToldByServer(Optional<RunStatus> told) {
    return told.map(RunStatus::operation).isPresent();
  }

  /** Why an activity is waiting, for steps such as planning that have no operation (rule K4). */
  static Optional<WaitingFor> trouble(
      Optional<RunStatus> told, List<RunDescription.Waiting> activities) {
    Optional<WaitingFor> waiting = activities.stream().findFirst().map(WaitingFor::of);
    return waiting.isPresent() || told.isPresent() ? waiting : Optional.of(A_WORKER);
  }
}
