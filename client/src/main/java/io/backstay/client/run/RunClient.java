package io.backstay.client.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.connection.RunWaitReason;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.model.StuckRun;
import io.backstay.wire.Command;
import io.backstay.wire.Command.CheckResumeAllowed;
import io.backstay.wire.Command.DescribeServer;
import io.backstay.wire.Command.WatchOperation;
import io.backstay.wire.GrantCodec;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunListEntry;
import io.backstay.worker.RunOutcome;
import io.backstay.worker.StartResult;
import io.backstay.worker.TemporalRunClient;
import io.backstay.workflow.RunType;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/** Starts, follows, approves and cancels runs: the executions of Backstay's workflows. */
public final class RunClient {

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final Duration RECORD_TIMEOUT = Duration.ofSeconds(2);

  /** Twice the usual time from the loss of the active host until Temporal serves again. */
  private static final Duration MOVE_TIMEOUT = Duration.ofMinutes(2);

  /** A frozen Temporal server accepts connections. A busy one answers within this time. */
  private static final Duration FROZEN_AFTER = Duration.ofSeconds(30);

  private final ClientConnection connection;
  private final GrantIssuer grantIssuer;

  public RunClient(ClientConnection connection) {
    this.connection = connection;
    this.grantIssuer = new GrantIssuer(connection);
  }

  /**
   * Starts a run, or attaches to an active run with the same input. This method signs every
   * permission that the run needs, including permission to destroy data, so ask the user first.
   *
   * @param input the {@code Input} record of a workflow, such as {@code FullBackupWorkflow.Input}
   * @throws BackstayException {@code already-running} if an active run has this workflow id but
   *     different input
   */
  public <R> RunHandle<R> start(RunInput<R> input)
      throws BackstayException, IOException, InterruptedException {
    RunInput<?> signed =
        input instanceof RestoreWorkflow.Input restore ? withGrant(restore) : input;
    grantIssuer.permitPaths(signed);
    StartResult started = awaitTemporal().start(signed);
    if (started.mode() == StartResult.StartedOrAttached.STARTED) recordInCatalog(started.run());
    if (signed.needsGrant()) grant(started.run(), signed);
    return new RunHandle<>(connection, started, input.resultType());
  }

  /**
   * Waits while Temporal moves to another host. That happens only if the catalog has several nodes
   * and a leader.
   *
   * @throws UnreachableException if Temporal is down and will not move, or if there is no key
   */
  private TemporalRunClient awaitTemporal() throws IOException, InterruptedException {
    long deadline = connection.env().nanoTime() + MOVE_TIMEOUT.toNanos();
    while (true) {
      try {
        TemporalRunClient runs = connection.temporalRunClient();
        // A frozen host accepts connections.
        if (connection.isCatalogReplicated()) runs.requireTemporalUp();
        return runs;
      } catch (UnreachableException e) {
        if (e.getCause() instanceof NoOperatorKeyException || !connection.isCatalogReplicated())
          throw e;
        if (connection.serverRpc().fetchCatalog().isCopy()
            || connection.env().nanoTime() - deadline > 0) throw e;
        connection.env().sleep(POLL_INTERVAL);
      }
    }
  }

  /** A restore must not wait for the catalog. If this fails, a worker records the run later. */
  private void recordInCatalog(RunKey run) throws InterruptedException {
    Runnable recording =
        () -> {
          try {
            connection.temporalRunClient().recordInCatalog(run, connection.serverRpc());
          } catch (BackstayException | IOException | RejectedExecutionException e) {
            // The run has started nevertheless.
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        };
    connection
        .env()
        .startVirtualThreads("record the run", List.of(recording))
        .await(RECORD_TIMEOUT);
  }

  /** Signs the input, so that the restore can create its file without consulting the catalog. */
  private RestoreWorkflow.Input withGrant(RestoreWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    if (input.overwrite() || input.grant() != null) return input;
    String path =
        GrantScope.target(
            connection.serverRpc().fetchCatalog(), HostPath.parse("target", input.to()));
    String grant = GrantCodec.encode(grantIssuer.signPathPermission(input.volume(), List.of(path)));
    return new RestoreWorkflow.Input(
        input.volume(),
        input.gid(),
        input.at(),
        input.label(),
        input.maxGap(),
        input.to(),
        false,
        input.rateLimit(),
        input.archive(),
        grant);
  }

  private void grant(RunKey run, RunInput<?> input)
      throws IOException, InterruptedException, BackstayException {
    Optional<TemporalRunClient.ActiveRun> open =
        connection.temporalRunClient().findOpen(run.workflowId());
    if (open.isEmpty()) return; // The run has already finished; its result gives the reason.
    try {
      grantIssuer.issue(open.get(), input);
    } catch (UnreachableException e) {
      throw ErrorCode.UNREACHABLE
          .exception("the run has started, but could not be approved")
          .attempted(input.summary())
          .found(e.getMessage())
          .next("when the catalog is back: backstay run approve " + run.workflowId());
    }
  }

  /**
   * Attaches to the latest run with this workflow id, which may have finished.
   *
   * @throws BackstayException {@code not-found}
   */
  public RunHandle<?> attach(String workflowId)
      throws BackstayException, IOException, InterruptedException {
    RunKey run = awaitRestart(workflowId);
    Class<?> result =
        RunType.byName(connection.temporalRunClient().workflowType(run))
            .<Class<?>>map(RunType::resultType)
            .orElse(JsonNode.class);
    return new RunHandle<>(
        connection, new StartResult(run, StartResult.StartedOrAttached.ATTACHED, ""), result);
  }

  /**
   * Like {@link TemporalRunClient#requireLatestRun}, but waits for a run that is about to be
   * started again.
   */
  private RunKey awaitRestart(String workflowId)
      throws BackstayException, IOException, InterruptedException {
    while (true) {
      try {
        return awaitTemporal().requireLatestRun(workflowId);
      } catch (BackstayException e) {
        if (!isListed(workflowId))
          return connection.temporalRunClient().requireLatestRun(workflowId);
        connection.env().sleep(POLL_INTERVAL);
      }
    }
  }

  private boolean isListed(String workflowId) throws InterruptedException {
    try {
      return connection
          .serverRpc()
          .query(ServerRpc.CATALOG, new Command.ListOpenRuns(), Reply.OpenRuns.class)
          .runs()
          .stream()
          .anyMatch(run -> run.workflowId().equals(workflowId) && !run.cancelled());
    } catch (BackstayException | IOException e) {
      return false;
    }
  }

  /**
   * Lists runs, newest first. While Temporal is unreachable, lists the operations known to the
   * servers instead.
   *
   * @param volume empty for all volumes
   */
  public PartialResult<List<RunSummary>> list(
      Optional<String> volume, TemporalRunClient.ListFilter listFilter, int limit)
      throws BackstayException, IOException, InterruptedException {
    try {
      return new PartialResult<>(
          connection.temporalRunClient().list(volume, listFilter, limit).stream()
              .map(RunSummary::of)
              .toList(),
          Map.of());
    } catch (UnreachableException e) {
      if (e.getCause() instanceof NoOperatorKeyException) throw e;
      ServerOperationList known =
          ServerOperationList.query(connection.serverRpc(), volume, e.getMessage());
      return new PartialResult<>(
          known.reports().stream()
              .filter(
                  report -> listFilter == TemporalRunClient.ListFilter.ALL || report.isRunning())
              .limit(limit)
              .map(RunSummary::of)
              .toList(),
          known.missing());
    }
  }

  /**
   * Describes a run: its progress, what it is waiting for, its outcome, and earlier runs.
   *
   * @param key an empty run id selects the latest run
   * @throws BackstayException {@code not-found}
   */
  public RunReport describe(RunKey key)
      throws BackstayException, IOException, InterruptedException {
    RunDescription run = connection.temporalRunClient().describe(key);
    List<RunWaitReason> waiting = new ArrayList<>();
    Optional<OperationReport> operation = Optional.empty();
    if (run.status().map(RunStatus::operation).isPresent())
      operation = operation(connection.serverRpc(), run.status().get(), waiting);
    return RunReport.of(
        run, operation, waiting, EarlierRun.listBefore(run.row(), connection.temporalRunClient()));
  }

  /** A run that was started directly in Temporal and needs an operator's signature. */
  public record UnapprovedRun(TemporalRunClient.ActiveRun run, RunInput<?> input) {}

  /**
   * Shows what {@link #approve} would permit.
   *
   * @throws BackstayException {@code not-found}
   */
  public UnapprovedRun previewApproval(String workflowId)
      throws BackstayException, UnreachableException {
    Optional<TemporalRunClient.ActiveRun> open =
        connection.temporalRunClient().findOpen(workflowId);
    RunInput<?> input =
        open.flatMap(TemporalRunClient.ActiveRun::input)
            .filter(found -> found.needsGrant() || GrantIssuer.needsPathPermission(found))
            .orElseThrow(() -> notWaitingError(workflowId));
    return new UnapprovedRun(open.orElseThrow(), input);
  }

  /** Grants this single run permission to use the paths and destroy the data named in its input. */
  public ApprovedRun approve(UnapprovedRun waiting)
      throws BackstayException, IOException, InterruptedException {
    grantIssuer.permitPaths(waiting.input);
    if (waiting.input.needsGrant()) grantIssuer.issue(waiting.run, waiting.input);
    RunKey key = waiting.run.run();
    return new ApprovedRun(key.workflowId(), key.runId(), waiting.input.summary());
  }

  /**
   * Requests cancellation of the latest run with this id. Data already copied is kept.
   *
   * @throws BackstayException {@code not-found}
   */
  public CancelResult cancel(String workflowId, Consumer<String> progressLog)
      throws BackstayException, UnreachableException, InterruptedException {
    // The catalog first, so that the run stays cancelled if Temporal loses it.
    Optional<OpenRun> marked = markCancelled(workflowId, progressLog);
    try {
      RunKey run = connection.temporalRunClient().requireLatestRun(workflowId);
      connection.temporalRunClient().cancel(run, "backstay run cancel");
      return cancelResult(run, "CANCELLING");
    } catch (BackstayException | UnreachableException e) {
      if (marked.isEmpty()) throw e;
      return new CancelResult(workflowId, "", "CANCELLING");
    }
  }

  /** Empty if the catalog does not list the run, or cannot be reached. */
  private Optional<OpenRun> markCancelled(String workflowId, Consumer<String> progressLog)
      throws InterruptedException {
    try {
      return connection
          .serverRpc()
          .query(ServerRpc.CATALOG, new Command.CancelRun(workflowId), Reply.OpenRuns.class)
          .runs()
          .stream()
          .findFirst();
    } catch (BackstayException | IOException e) {
      progressLog.accept(
          "the catalog cannot record the cancellation now. If Temporal loses its database before the catalog is back, the run starts again");
      return Optional.empty();
    }
  }

  /**
   * Waits until a cancelled run has stopped. If the run's server is down, waits only until the
   * catalog has recorded the cancellation.
   *
   * @param progressLog receives human-readable explanations of any delay
   */
  public CancelResult awaitCancellation(CancelResult cancelled, Consumer<String> progressLog)
      throws UnreachableException, InterruptedException {
    if (cancelled.runId().isEmpty()) {
      progressLog.accept(
          "  Temporal does not have the run now. The catalog has recorded the cancellation, and a worker will carry it out");
      return cancelled;
    }
    TemporalRunClient runs = connection.temporalRunClient();
    ServerRpc servers = connection.serverRpc();
    RunKey run = new RunKey(cancelled.workflowId(), cancelled.runId());
    Optional<RunOutcome> outcome;
    boolean notified = false;
    while ((outcome = runs.await(run, POLL_INTERVAL)).isEmpty()) {
      List<RunDescription.RetryingActivity> waiting = runs.retryingActivities(run);
      if (waiting.isEmpty()) continue;
      Optional<RunStatus> step =
          runs.queryCurrentStep(run).filter(status -> status.operation() != null);
      // The reported failure may predate the server's restart.
      if (step.isPresent() && isReachable(servers, step.get().server())) continue;
      if (step.isPresent() && isLeft(servers, step.get().operation(), run)) {
        progressLog.accept(
            " %s does not answer. When it returns, it will cancel the operation and the run will end; to follow the run: backstay run wait %s"
                .formatted(step.get().server(), run.workflowId()));
        return cancelResult(run, "CANCELLING");
      }
      String reason = RunWaitReason.of(waiting.getFirst()).text();
      if (!notified) progressLog.accept(" cancelling; the run is waiting for " + reason);
      notified = true;
    }
    return switch (outcome.get()) {
      case RunOutcome.Completed completed -> cancelResult(completed.run(), "COMPLETED");
      case RunOutcome.Failed failed -> cancelResult(failed.run(), "FAILED");
      case RunOutcome.Cancelled ended -> cancelResult(ended.run(), "CANCELLED");
      case RunOutcome.Terminated terminated -> cancelResult(terminated.run(), "TERMINATED");
    };
  }

  /**
   * Terminates a run that cannot be cancelled. The volume's next run resumes the unfinished work.
   */
  public void terminate(String workflowId) throws BackstayException, UnreachableException {
    connection
        .temporalRunClient()
        .terminate(
            connection.temporalRunClient().requireLatestRun(workflowId), "backstay recover run");
  }

  private static Optional<OperationReport> operation(
      ServerRpc servers, RunStatus status, List<RunWaitReason> waiting)
      throws InterruptedException {
    try {
      Reply reply =
          servers.call(status.server(), new WatchOperation(status.operation(), status.volume()));
      if (reply instanceof Reply.Operation known) return Optional.of(known.report());
    } catch (IOException e) {
      waiting.add(RunWaitReason.unreachable(status.server(), e));
    }
    return Optional.empty();
  }

  private static BackstayException notWaitingError(String id) {
    return ErrorCode.NOT_FOUND
        .exception("no run '%s' is waiting for approval".formatted(id))
        .next("to see the runs in progress: backstay run list --open");
  }

  private static boolean isReachable(ServerRpc servers, String server) throws InterruptedException {
    try {
      return servers.call(server, new DescribeServer()) instanceof Reply.ServerInfo;
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether the catalog has stored the cancellation for a server that is down. */
  private static boolean isLeft(ServerRpc servers, String operation, RunKey run)
      throws InterruptedException {
    try {
      return servers.call(ServerRpc.CATALOG, new CheckResumeAllowed(operation, run.runId()))
              instanceof Reply.Refused refused
          && refused.error().code() == ErrorCode.CANCELLED;
    } catch (IOException e) {
      return false;
    }
  }

  private static CancelResult cancelResult(RunKey run, String state) {
    return new CancelResult(run.workflowId(), run.runId(), state);
  }

  /**
   * A run in a list.
   *
   * @param source "temporal", or "ledger" if Temporal does not respond. Ledger entries have an
   *     operation and a server, but no workflow id or run id
   */
  public record RunSummary(
      String source,
      Optional<String> workflowId,
      Optional<String> runId,
      String type,
      Optional<String> volume,
      String state,
      Instant started,
      Optional<Instant> ended,
      Set<StuckRun.Cause> flags,
      Optional<String> operation,
      Optional<String> server) {
    static RunSummary of(RunListEntry row) {
      return new RunSummary(
          "temporal",
          Optional.of(row.run().workflowId()),
          Optional.of(row.run().runId()),
          row.workflowType(),
          row.volume(),
          row.state().name(),
          row.started(),
          row.ended(),
          row.flags(),
          Optional.empty(),
          Optional.empty());
    }

    static RunSummary of(OperationReport report) {
      return new RunSummary(
          "ledger",
          Optional.empty(),
          Optional.empty(),
          report.kind().externalName(),
          Optional.of(report.volume()),
          report.state().name(),
          report.started(),
          report.isRunning() ? Optional.empty() : Optional.of(report.lastProgress()),
          Set.of(),
          Optional.of(report.operation()),
          Optional.of(report.server()));
    }
  }

  /**
   * A run that has been approved.
   *
   * @param run description such as "delete volume vol0, destroy its points, keep its data"
   */
  public record ApprovedRun(String workflowId, String runId, String run) {}

  /** A run whose cancellation was requested. The state is CANCELLING until the run has stopped. */
  public record CancelResult(String workflowId, String runId, String state) {}

  /**
   * Checks that runs can be started from here. Call this before announcing a run.
   *
   * @throws UnreachableException if Temporal is down, or if there is no operator key
   */
  public void requireCanStartRuns() throws IOException, InterruptedException {
    awaitTemporal().requireTemporalUp(FROZEN_AFTER);
  }
}
