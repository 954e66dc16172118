package io.backstay.client.run;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.client.connection.Connection;
import io.backstay.client.connection.NoOperatorKeyException;
import io.backstay.client.connection.Partial;
import io.backstay.client.connection.WaitingFor;
import io.backstay.model.OpenRun;
import io.backstay.model.OperationReport;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.StuckRun;
import io.backstay.wire.Command;
import io.backstay.wire.Command.Describe;
import io.backstay.wire.Command.MayResume;
import io.backstay.wire.Command.Watch;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.Outcome;
import io.backstay.worker.RunDescription;
import io.backstay.worker.RunKey;
import io.backstay.worker.RunRow;
import io.backstay.worker.Runs;
import io.backstay.worker.Started;
import io.backstay.workflow.RunType;
import io.backstay.workflow.core.Grants;
import io.backstay.workflow.core.Place;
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

  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);

  private static final Duration RECORD_MAX = Duration.ofSeconds(2);

  /** Twice the usual time from the loss of the active host until Temporal serves again. */
  private static final Duration MOVE_MAX = Duration.ofMinutes(2);

  /** A frozen Temporal server accepts connections. A busy one answers within this time. */
  private static final Duration FROZEN_AFTER = Duration.ofSeconds(30);

  private final Connection connection;
  private final Approval approval;

  public RunClient(Connection connection) {
    this.connection = connection;
    this.approval = new Approval(connection);
  }

  /**
   * Starts a run, or attaches to an active run with the same input. This method signs every
   * permission that the run needs, including permission to destroy data, so ask the user first.
   *
   * @param input the {@code Input} record of a workflow, such as {@code FullBackup.Input}
   * @throws RefusedException {@code already-running} if an active run has this workflow id but
   *     different input
   */
  public <R> RunHandle<R> start(RunInput<R> input)
      throws RefusedException, IOException, InterruptedException {
    RunInput<?> signed = input instanceof RestoreWorkflow.Input restore ? signed(restore) : input;
    approval.permitPaths(signed);
    Started started = awaitTemporal().start(signed);
    if (started.how() == Started.How.STARTED) keep(started.run());
    if (signed.needsGrant()) grant(started.run(), signed);
    return new RunHandle<>(connection, started, input.resultType());
  }

  /**
   * Waits while Temporal moves to another host (rule C12). That happens only if the catalog has
   * several nodes and a leader.
   *
   * @throws UnreachableException if Temporal is down and will not move, or if there is no key
   */
  private Runs awaitTemporal() throws IOException, InterruptedException {
    long deadline = connection.time().nanos() + MOVE_MAX.toNanos();
    while (true) {
      try {
        Runs runs = connection.runs();
        // A frozen host accepts connections.
        if (connection.isReplicated()) runs.requireServing();
        return runs;
      } catch (UnreachableException e) {
        if (e.getCause() instanceof NoOperatorKeyException || !connection.isReplicated()) throw e;
        if (connection.servers().catalog().isCopy() || connection.time().nanos() - deadline > 0)
          throw e;
        connection.time().sleep(LOOK_EVERY);
      }
    }
  }

  /** A restore must not wait for the catalog. If this fails, a worker records the run later. */
  private void keep(RunKey run) throws InterruptedException {
    Runnable recording =
        () -> {
          try {
            connection.runs().keep(run, connection.servers());
          } catch (RefusedException | IOException | RejectedExecutionException e) {
            // The run has started nevertheless.
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        };
    connection.time().forkAll("record the run", List.of(recording)).await(RECORD_MAX);
  }

  /** Signs the input, so that the restore can create its file without consulting the catalog. */
  private RestoreWorkflow.Input signed(RestoreWorkflow.Input input)
      throws RefusedException, IOException, InterruptedException {
    if (input.overwrite() || input.grant() != null) return input;
    String path =
        GrantScope.target(connection.servers().catalog(), Place.parse("target", input.to()));
    String grant = Grants.encode(approval.sign(input.volume(), List.of(path)));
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
      throws IOException, InterruptedException, RefusedException {
    Optional<Runs.Open> open = connection.runs().open(run.workflowId());
    if (open.isEmpty()) return; // The run has already finished; its result gives the reason.
    try {
      approval.give(open.get(), input);
    } catch (UnreachableException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.UNREACHABLE, "the run has started, but could not be approved")
              .attempted(input.summary())
              .found(e.getMessage())
              .next("when the catalog is back: backstay run approve " + run.workflowId()));
    }
  }

  /**
   * Attaches to the latest run with this workflow id, which may have finished.
   *
   * @throws RefusedException {@code not-found}
   */
  public RunHandle<?> attach(String workflowId)
      throws RefusedException, IOException, InterruptedException {
    RunKey run = awaitRestart(workflowId);
    Class<?> result =
        RunType.named(connection.runs().type(run))
            .<Class<?>>map(RunType::result)
            .orElse(JsonNode.class);
    return new RunHandle<>(connection, new Started(run, Started.How.ATTACHED, ""), result);
  }

  /** Like {@link Runs#find}, but waits for a run that is about to be started again. */
  private RunKey awaitRestart(String workflowId)
      throws RefusedException, IOException, InterruptedException {
    while (true) {
      try {
        return awaitTemporal().find(workflowId);
      } catch (RefusedException e) {
        if (!isListed(workflowId)) return connection.runs().find(workflowId);
        connection.time().sleep(LOOK_EVERY);
      }
    }
  }

  private boolean isListed(String workflowId) throws InterruptedException {
    try {
      return connection
          .servers()
          .ask(Servers.CATALOG, new Command.ListOpenRuns(), Reply.OpenRuns.class)
          .runs()
          .stream()
          .anyMatch(run -> run.workflowId().equals(workflowId) && !run.cancelled());
    } catch (RefusedException | IOException e) {
      return false;
    }
  }

  /**
   * Lists runs, newest first. While Temporal is unreachable, lists the operations known to the
   * servers instead.
   *
   * @param volume empty for all volumes
   */
  public Partial<List<Listed>> list(Optional<String> volume, Runs.Which which, int limit)
      throws RefusedException, IOException, InterruptedException {
    try {
      return new Partial<>(
          connection.runs().list(volume, which, limit).stream().map(Listed::of).toList(), Map.of());
    } catch (UnreachableException e) {
      if (e.getCause() instanceof NoOperatorKeyException) throw e;
      KnownOperations known = KnownOperations.ask(connection.servers(), volume, e.getMessage());
      return new Partial<>(
          known.reports().stream()
              .filter(report -> which == Runs.Which.ALL || report.running())
              .limit(limit)
              .map(Listed::of)
              .toList(),
          known.missing());
    }
  }

  /**
   * Describes a run: its progress, what it is waiting for, its outcome, and earlier runs.
   *
   * @param key an empty run id selects the latest run
   * @throws RefusedException {@code not-found}
   */
  public RunReport show(RunKey key) throws RefusedException, IOException, InterruptedException {
    RunDescription run = connection.runs().describe(key);
    List<WaitingFor> waiting = new ArrayList<>();
    Optional<OperationReport> operation = Optional.empty();
    if (run.status().map(RunStatus::operation).isPresent())
      operation = operation(connection.servers(), run.status().get(), waiting);
    return RunReport.of(run, operation, waiting, EarlierRun.before(run.row(), connection.runs()));
  }

  /** A run that was started directly in Temporal and needs an operator's signature. */
  public record Unapproved(Runs.Open run, RunInput<?> input) {}

  /**
   * Shows what {@link #approve} would permit.
   *
   * @throws RefusedException {@code not-found}
   */
  public Unapproved previewApproval(String workflowId)
      throws RefusedException, UnreachableException {
    Optional<Runs.Open> open = connection.runs().open(workflowId);
    RunInput<?> input =
        open.flatMap(Runs.Open::input)
            .filter(found -> found.needsGrant() || Approval.namesPaths(found))
            .orElseThrow(() -> notWaiting(workflowId));
    return new Unapproved(open.orElseThrow(), input);
  }

  /** Grants this single run permission to use the paths and destroy the data named in its input. */
  public Approved approve(Unapproved waiting)
      throws RefusedException, IOException, InterruptedException {
    approval.permitPaths(waiting.input);
    if (waiting.input.needsGrant()) approval.give(waiting.run, waiting.input);
    RunKey key = waiting.run.run();
    return new Approved(key.workflowId(), key.runId(), waiting.input.summary());
  }

  /**
   * Requests cancellation of the latest run with this id. Data already copied is kept.
   *
   * @throws RefusedException {@code not-found}
   */
  public Ended cancel(String workflowId, Consumer<String> notes)
      throws RefusedException, UnreachableException, InterruptedException {
    // The catalog first, so that the run stays cancelled if Temporal loses it (rule C1).
    Optional<OpenRun> marked = markCancelled(workflowId, notes);
    try {
      RunKey run = connection.runs().find(workflowId);
      connection.runs().cancel(run, "backstay run cancel");
      return ended(run, "CANCELLING");
    } catch (RefusedException | UnreachableException e) {
      if (marked.isEmpty()) throw e;
      return new Ended(workflowId, "", "CANCELLING");
    }
  }

  /** Empty if the catalog does not list the run, or cannot be reached. */
  private Optional<OpenRun> markCancelled(String workflowId, Consumer<String> notes)
      throws InterruptedException {
    try {
      return connection
          .servers()
          .ask(Servers.CATALOG, new Command.CancelRun(workflowId), Reply.OpenRuns.class)
          .runs()
          .stream()
          .findFirst();
    } catch (RefusedException | IOException e) {
      notes.accept(
          "the catalog cannot record the cancellation now. If Temporal loses its database before the catalog is back, the run starts again");
      return Optional.empty();
    }
  }

  /**
   * Waits until a cancelled run has stopped. If the run's server is down, waits only until the
   * catalog has recorded the cancellation.
   *
   * @param notes receives human-readable explanations of any delay
   */
  public Ended awaitCancellation(Ended cancelled, Consumer<String> notes)
      throws UnreachableException, InterruptedException {
    if (cancelled.runId().isEmpty()) {
      notes.accept(
          "  Temporal does not have the run now. The catalog has recorded the cancellation, and a worker will carry it out");
      return cancelled;
    }
    Runs runs = connection.runs();
    Servers servers = connection.servers();
    RunKey run = new RunKey(cancelled.workflowId(), cancelled.runId());
    Optional<Outcome> outcome;
    boolean told = false;
    while ((outcome = runs.await(run, LOOK_EVERY)).isEmpty()) {
      List<RunDescription.Waiting> waiting = runs.waiting(run);
      if (waiting.isEmpty()) continue;
      Optional<RunStatus> step = runs.status(run).filter(status -> status.operation() != null);
      // The reported failure may predate the server's restart.
      if (step.isPresent() && answers(servers, step.get().server())) continue;
      if (step.isPresent() && isLeft(servers, step.get().operation(), run)) {
        notes.accept(
            " %s does not answer. When it returns, it will cancel the operation and the run will end; to follow the run: backstay run wait %s"
                .formatted(step.get().server(), run.workflowId()));
        return ended(run, "CANCELLING");
      }
      String reason = WaitingFor.of(waiting.getFirst()).text();
      if (!told) notes.accept(" cancelling; the run is waiting for " + reason);
      told = true;
    }
    return switch (outcome.get()) {
      case Outcome.Completed completed -> ended(completed.run(), "COMPLETED");
      case Outcome.Failed failed -> ended(failed.run(), "FAILED");
      case Outcome.Cancelled ended -> ended(ended.run(), "CANCELLED");
      case Outcome.Terminated terminated -> ended(terminated.run(), "TERMINATED");
    };
  }

  /**
   * Terminates a run that cannot be cancelled. The volume's next run resumes the unfinished work.
   */
  public void terminate(String workflowId) throws RefusedException, UnreachableException {
    connection.runs().terminate(connection.runs().find(workflowId), "backstay recover run");
  }

  private static Optional<OperationReport> operation(
      Servers servers, RunStatus status, List<WaitingFor> waiting) throws InterruptedException {
    try {
      Reply reply = servers.call(status.server(), new Watch(status.operation(), status.volume()));
      if (reply instanceof Reply.Operation known) return Optional.of(known.report());
    } catch (IOException e) {
      waiting.add(WaitingFor.answerOf(status.server(), e));
    }
    return Optional.empty();
  }

  private static RefusedException notWaiting(String id) {
    return new RefusedException(
        Refusal.of(RefusalCode.NOT_FOUND, "no run '%s' is waiting for approval".formatted(id))
            .next("to see the runs in progress: backstay run list --open"));
  }

  private static boolean answers(Servers servers, String server) throws InterruptedException {
    try {
      return servers.call(server, new Describe()) instanceof Reply.ServerFacts;
    } catch (IOException e) {
      return false;
    }
  }

  /** Whether the catalog has stored the cancellation for a server that is down (rule G6). */
  private static boolean isLeft(Servers servers, String operation, RunKey run)
      throws InterruptedException {
    try {
      return servers.call(Servers.CATALOG, new MayResume(operation, run.runId()))
              instanceof Reply.Refused refused
          && refused.refusal().code() == RefusalCode.CANCELLED;
    } catch (IOException e) {
      return false;
    }
  }

  private static Ended ended(RunKey run, String state) {
    return new Ended(run.workflowId(), run.runId(), state);
  }

  /**
   * A run in a list.
   *
   * @param source "temporal", or "ledger" if Temporal does not respond. Ledger entries have an
   *     operation and a server, but no workflow id or run id (rule F4)
   */
  public record Listed(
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
    static Listed of(RunRow row) {
      return new Listed(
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

    static Listed of(OperationReport report) {
      return new Listed(
          "ledger",
          Optional.empty(),
          Optional.empty(),
          report.kind().word(),
          Optional.of(report.volume()),
          report.state().name(),
          report.started(),
          report.running() ? Optional.empty() : Optional.of(report.lastProgress()),
          Set.of(),
          Optional.of(report.operation()),
          Optional.of(report.server()));
    }
  }

  /**
   * A run that has been approved.
   *
   * @param run description such as "clear volume vol0, destroy its points, keep its data"
   */
  public record Approved(String workflowId, String runId, String run) {}

  /** A run whose cancellation was requested. The state is CANCELLING until the run has stopped. */
  public record Ended(String workflowId, String runId, String state) {}

  /**
   * Checks that runs can be started from here. Call this before announcing a run.
   *
   * @throws UnreachableException if Temporal is down, or if there is no operator key
   */
  public void requireAvailable() throws IOException, InterruptedException {
    awaitTemporal().requireServing(FROZEN_AFTER);
  }
}
