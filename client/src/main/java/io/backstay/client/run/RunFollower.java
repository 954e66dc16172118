package io.backstay.client.run;

import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunOutcome;
import io.backstay.worker.StartResult;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.core.RunStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * Follows a run until it finishes. Progress comes from the server that executes the operation, so
 * it can be shown even while Temporal or the worker is down.
 */
final class RunFollower {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  private static final Duration CHILD_CHECK_INTERVAL = Duration.ofSeconds(5);
  private static final int CHILDREN_MAX = 4;
  private static final RunWaitReason A_WORKER = new RunWaitReason("a worker", "no worker answers");

  private final ClientConnection connection;
  private final ServerRpc servers;
  private final Env env;
  private final Duration pollInterval;
  private final Consumer<RunProgress> progress;

  /** The run as Temporal knows it now. It changes if the run is started again. */
  private volatile StartResult current;

  private Optional<String> original = Optional.empty();

  /** The last known step of the run. Only the polling thread writes these fields. */
  private volatile Optional<RunStatus> status = Optional.empty();

  private volatile Optional<RunWaitReason> waitReason = Optional.empty();
  private Optional<RunWaitReason> childWaitReason = Optional.empty();
  private Instant nextChildCheck = Instant.MIN;

  /**
   * @param progress called on another thread
   */
  RunFollower(ClientConnection connection, Duration pollInterval, Consumer<RunProgress> progress) {
    this.connection = connection;
    this.servers = connection.serverRpc();
    this.env = connection.env();
    this.pollInterval = pollInterval;
    this.progress = progress;
  }

  /** Waits without a timeout, even while Temporal is down. */
  RunOutcome follow(StartResult started) throws InterruptedException {
    String id = started.run().workflowId();
    current = started;
    if (started.mode() == StartResult.StartedOrAttached.STARTED)
      original = Optional.of(started.run().runId());
    // Use two threads: the worker knows the current step but may take many seconds to answer, while
    // the server knows the progress.
    PeriodicTask asking = repeat("get the status of " + id, () -> poll(current.run()));
    PeriodicTask locating =
        new PeriodicTask(env, "find Temporal", AWAIT_TIMEOUT, this::readCatalog).start();
    PeriodicTask watching =
        repeat("get the progress of " + id, () -> snapshot(id).ifPresent(progress));
    try {
      while (true) {
        Optional<RunOutcome> outcome = await();
        if (outcome.isPresent()) return outcome.get();
      }
    } finally {
      asking.cancel();
      locating.cancel();
      watching.cancel();
      watching.stopAndWait();
    }
  }

  /** The connection learns from the catalog if Temporal has moved to another host. */
  private void readCatalog() throws InterruptedException {
    try {
      servers.fetchCatalog();
    } catch (IOException | RejectedExecutionException e) {
      // The run needs no catalog to be followed.
    }
  }

  private Optional<RunOutcome> await() throws InterruptedException {
    try {
      TemporalRunClient runs = connection.temporalRunClient();
      if (original.isEmpty()) original = runs.originalRunId(current.run());
      return runs.await(current, AWAIT_TIMEOUT);
    } catch (UnreachableException e) {
      env.sleep(RETRY_DELAY); // The other thread reports this error.
      return findAgain();
    }
  }

  /**
   * Follows a run that Temporal has lost. Returns an outcome only if nobody will start it again.
   */
  private Optional<RunOutcome> findAgain() throws InterruptedException {
    RunKey lost = current.run();
    try {
      TemporalRunClient runs = connection.temporalRunClient();
      if (runs.originalRunId(lost).isPresent()) return Optional.empty();
      // The catalog first: a run leaves its list only after Temporal has it.
      String id = original.orElse(lost.runId());
      Optional<OpenRun> listed =
          servers
              .query(ServerRpc.CATALOG, new Command.ListOpenRuns(), Reply.OpenRuns.class)
              .runs()
              .stream()
              .filter(run -> run.originalRunId().equals(id))
              .findFirst();
      Optional<RunKey> next = runs.findByOriginalRunId(lost.workflowId(), id);
      next.ifPresent(run -> current = new StartResult(run, current.mode(), current.inputHash()));
      if (next.isPresent() || listed.filter(run -> !run.cancelled()).isPresent())
        return Optional.empty();
      return Optional.of(
          listed.isPresent()
              ? new RunOutcome.Cancelled(lost, "cancelled")
              : new RunOutcome.Failed(lost, unknownOutcome(), Optional.empty()));
    } catch (IOException | BackstayException e) {
      return Optional.empty();
    }
  }

  private static ErrorInfo unknownOutcome() {
    return ErrorInfo.of(ErrorCode.OUTCOME_UNKNOWN, "the run has ended, but its outcome is unknown")
        .found("Temporal lost its record of the run before this command could read the result")
        .next("check the result with 'backstay status', or repeat the command");
  }

  private PeriodicTask repeat(String name, PeriodicTask.Body body) {
    return new PeriodicTask(env, name, pollInterval, body).start();
  }

  private void poll(RunKey run) throws InterruptedException {
    try {
      Optional<RunStatus> reported = status(run);
      if (reported.isPresent()) status = reported;
      if (isReportedByServer(reported)) {
        waitReason = Optional.empty();
        return;
      }
      Optional<RunWaitReason> own =
          waitReason(reported, connection.temporalRunClient().retryingActivities(run));
      waitReason = own.isPresent() ? own : waitReasonOfChildren(run);
    } catch (UnreachableException e) {
      waitReason = Optional.of(RunWaitReason.unreachable("Temporal", e));
    }
  }

  /**
   * What a child run is waiting for, in a run for several volumes. Only the oldest children are
   * checked, because a stuck child soon becomes one of them.
   */
  private Optional<RunWaitReason> waitReasonOfChildren(RunKey run)
      throws UnreachableException, InterruptedException {
    if (env.now().isBefore(nextChildCheck)) return childWaitReason;
    nextChildCheck = env.now().plus(CHILD_CHECK_INTERVAL);
    childWaitReason = Optional.empty();
    for (RunKey child :
        connection.temporalRunClient().listOpenChildren(run).stream()
            .limit(CHILDREN_MAX)
            .toList()) {
      childWaitReason = waitReasonOf(child).map(waiting -> waiting.inChildRun(child.workflowId()));
      if (childWaitReason.isPresent()) break;
    }
    return childWaitReason;
  }

  private Optional<RunWaitReason> waitReasonOf(RunKey child)
      throws UnreachableException, InterruptedException {
    Optional<RunStatus> reported = status(child);
    return isReportedByServer(reported)
        ? progressAtServer(child.workflowId(), reported.get()).flatMap(RunProgress::waiting)
        : connection.temporalRunClient().retryingActivities(child).stream()
            .findFirst()
            .map(RunWaitReason::of);
  }

  /** The status of the run's active child, if any (as in a recovery), else of the run itself. */
  private Optional<RunStatus> status(RunKey run) throws UnreachableException {
    Optional<RunStatus> reported = connection.temporalRunClient().queryCurrentStep(run);
    Optional<String> child = reported.map(RunStatus::child);
    if (child.isEmpty()) return reported;
    Optional<RunStatus> status = status(new RunKey(child.get(), ""));
    return status.isPresent() ? status : reported;
  }

  private Optional<RunProgress> snapshot(String id) throws InterruptedException {
    Optional<RunStatus> last = status;
    if (isReportedByServer(last))
      return progressAtServer(id, last.get()).map(step -> toOverallProgress(last, step));
    String step = last.map(RunStatus::step).orElse("starting");
    return Optional.of(toOverallProgress(last, new RunProgress(id, step, 0, 0, waitReason)));
  }

  /** The progress of the current operation; empty if it has not started on its server yet. */
  private Optional<RunProgress> progressAtServer(String id, RunStatus status)
      throws InterruptedException {
    try {
      Command watch = new Command.WatchOperation(status.operation(), status.volume());
      OperationReport report =
          servers.query(status.server(), watch, Reply.Operation.class).report();
      return Optional.of(
          new RunProgress(
              id,
              status.step(),
              report.bytesDone(),
              report.bytesTotal(),
              report.waiting().map(RunWaitReason::of)));
    } catch (IOException e) {
      return Optional.of(
          new RunProgress(
              id, status.step(), 0, 0, Optional.of(RunWaitReason.unreachable(status.server(), e))));
    } catch (BackstayException e) {
      return Optional.empty();
    }
  }

  /**
   * Converts the progress of a step to that of the whole run, if the run knows the step's share.
   */
  static RunProgress toOverallProgress(Optional<RunStatus> status, RunProgress step) {
    return status
        .map(RunStatus::share)
        .map(progressSlice ->
            new RunProgress(
                step.workflowId(),
                step.step(),
                progressSlice.overallBytesDone(step.bytesDone(), step.bytesTotal()),
                progressSlice.totalBytes(),
                step.waiting()))
        .orElse(step);
  }

  private static boolean isReportedByServer(Optional<RunStatus> reported) {
    return reported.map(RunStatus::operation).isPresent();
  }

  /** Why an activity is waiting, for steps such as planning that have no operation. */
  static Optional<RunWaitReason> waitReason(
      Optional<RunStatus> reported, List<RunDescription.RetryingActivity> activities) {
    Optional<RunWaitReason> waiting = activities.stream().findFirst().map(RunWaitReason::of);
    return waiting.isPresent() || reported.isPresent() ? waiting : Optional.of(A_WORKER);
  }
}
