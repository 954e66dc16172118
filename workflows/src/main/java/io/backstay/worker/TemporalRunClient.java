package io.backstay.worker;

import io.backstay.activity.LatestRunInfo;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Reservation;
import io.backstay.platform.Env;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.core.SummaryTruncator;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.enums.v1.WorkflowIdConflictPolicy;
import io.temporal.api.enums.v1.WorkflowIdReusePolicy;
import io.temporal.api.workflowservice.v1.DescribeNamespaceRequest;
import io.temporal.api.workflowservice.v1.RequestCancelWorkflowExecutionRequest;
import io.temporal.client.WorkflowClient;
import io.temporal.client.WorkflowClientOptions;
import io.temporal.client.WorkflowException;
import io.temporal.client.WorkflowExecutionAlreadyStarted;
import io.temporal.client.WorkflowNotFoundException;
import io.temporal.client.WorkflowOptions;
import io.temporal.client.WorkflowStub;
import io.temporal.client.WorkflowTargetOptions;
import io.temporal.serviceclient.RpcRetryOptions;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Starts runs in Temporal and follows them. The module {@code client} builds its API on this class.
 *
 * <p>Inputs are the {@code Input} records of the workflows; an {@link IllegalArgumentException}
 * from their constructors is a usage error. For the progress in bytes, send {@code
 * Command.WatchOperation} to the server and operation that {@link #queryCurrentStep} returns.
 * Thread-safe. Every method throws {@link UnreachableException} if Temporal does not respond within
 * a few seconds. Unless the method says otherwise, nothing has changed in that case. Existing runs
 * continue.
 */
public final class TemporalRunClient implements AutoCloseable {
  /** The only task queue of a group's workers. */
  public static final String TASK_QUEUE = "backstay";

  private static final String MEMO_CALLER = "caller";

  private static final Instant FOREVER = Instant.parse("9999-12-31T00:00:00Z");

  /** Starting is retried, because an existing run may finish during the lookup. */
  private static final int START_ATTEMPTS_MAX = 3;

  /** Long enough for forty threads on two CPUs, where just connecting took ten seconds. */
  private static final Duration RPC_TIMEOUT = Duration.ofSeconds(20);

  /** Timeout for the status query, which needs a running worker. */
  private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(5);

  /** A short timeout, for callers that only check whether Temporal responds. */
  private static final Duration HEALTH_TIMEOUT = Duration.ofSeconds(5);

  /** Maximum delay before the client notices that Temporal is back after a long outage. */
  private static final Duration RECONNECT_INTERVAL = Duration.ofSeconds(2);

  private final WorkflowServiceStubs temporal;
  private final Optional<ClientEventLoop> eventLoop;
  private final String namespace;
  private final TemporalNamespace groupNamespace;
  private final WorkflowClient client;
  private final Env env;
  private final RunHistoryReader histories;

  private TemporalRunClient(
      Optional<ClientEventLoop> eventLoop, TemporalNamespace groupNamespace, Env env) {
    this.temporal = groupNamespace.temporal();
    this.eventLoop = eventLoop;
    this.groupNamespace = groupNamespace;
    this.namespace = groupNamespace.name();
    this.env = env;
    this.client =
        WorkflowClient.newInstance(
            temporal,
            WorkflowClientOptions.newBuilder()
                .setNamespace(namespace)
                .setDataConverter(RunPayloads.converter())
                .build());
    this.histories = new RunHistoryReader(temporal, namespace, env);
  }

  /**
   * Does not connect yet: the first call does that.
   *
   * @param namespace the group's namespace
   * @param group id of the group; "" for a group that does not exist yet
   */
  public static TemporalRunClient create(
      TemporalClientConfig access, String namespace, String group, Env env) {
    ClientEventLoop eventLoop = new ClientEventLoop();
    WorkflowServiceStubs temporal =
        WorkflowServiceStubs.newServiceStubs(
            access
                .stubOptions(eventLoop::configure)
                .setRpcTimeout(RPC_TIMEOUT)
                .setSystemInfoTimeout(RPC_TIMEOUT)
                .setRpcQueryTimeout(STATUS_TIMEOUT)
                .setConnectionBackoffResetFrequency(RECONNECT_INTERVAL)
                .setRpcRetryOptions(
                    RpcRetryOptions.newBuilder()
                        .setExpiration(RPC_TIMEOUT)
                        .validateBuildWithDefaults())
                .build());
    return new TemporalRunClient(
        Optional.of(eventLoop),
        new TemporalNamespace(temporal, namespace, access.ownerId(group)),
        env);
  }

  /** Preloads the connection classes. Call it in the background to speed up a command. */
  public static void preloadClasses() {
    create(TemporalClientConfig.unauthenticated("127.0.0.1:1"), "preload", "", Env.system())
        .close();
  }

  /** Uses the caller's stubs, which {@link #close} shuts down. */
  static TemporalRunClient forNamespace(WorkflowServiceStubs temporal, String namespace, Env env) {
    return forNamespace(new TemporalNamespace(temporal, namespace, namespace), env);
  }

  /** Uses the namespace's stubs, which {@link #close} shuts down. */
  static TemporalRunClient forNamespace(TemporalNamespace groupNamespace, Env env) {
    return new TemporalRunClient(Optional.empty(), groupNamespace, env);
  }

  /** Throws unless Temporal is currently serving the group's namespace. */
  public void requireTemporalUp() throws UnreachableException {
    requireTemporalUp(HEALTH_TIMEOUT);
  }

  /** Like {@link #requireTemporalUp()}, with another timeout. */
  public void requireTemporalUp(Duration within) throws UnreachableException {
    try {
      temporal
          .blockingStub()
          .withDeadlineAfter(within.toMillis(), TimeUnit.MILLISECONDS)
          .describeNamespace(DescribeNamespaceRequest.newBuilder().setNamespace(namespace).build());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNIMPLEMENTED)
        return; // The test server does not implement this.
      throw unreachable("looking up namespace " + namespace, e);
    }
  }

  /** Whether a worker polls for tasks. */
  public boolean hasPollers() throws UnreachableException {
    return call(
        "asking for workers",
        () -> new RunLister(temporal, namespace, env).hasRecentPoller(TASK_QUEUE));
  }

  /** The schedules of the group. */
  public ScheduleReconciler scheduleReconciler(ServerRpc servers) {
    return new ScheduleReconciler(
        new CatalogScheduleStore(servers), new TemporalScheduleStore(groupNamespace, env), env);
  }

  /**
   * Checks the namespace, because two groups in one namespace would execute each other's runs.
   *
   * @throws BackstayException {@code wrong-group} if the namespace belongs to another group
   */
  public void requireOwnNamespace() throws BackstayException, UnreachableException {
    try {
      groupNamespace.requireOwned();
    } catch (StatusRuntimeException e) {
      throw unreachable("looking up the namespace", e);
    }
  }

  /**
   * Prepares this Temporal server for the group: namespace and search attributes.
   *
   * @throws BackstayException {@code wrong-group} if the namespace belongs to another group
   */
  public void prepareNamespace() throws BackstayException, UnreachableException {
    try {
      groupNamespace.ensureExists();
      new SearchAttributeRegistrar(temporal, namespace).ensureRegistered();
      if (groupNamespace.isMigrating(env.now())) groupNamespace.markMigrating(Instant.EPOCH);
    } catch (StatusRuntimeException e) {
      throw unreachable("making namespace " + namespace, e);
    }
  }

  /**
   * Leaves an external Temporal server for good: no run can start there any more, the schedules are
   * removed, and the open runs are terminated. Call this only after the generation has changed. The
   * workers of the new one start those runs again.
   */
  public void decommissionNamespace(ServerRpc servers)
      throws BackstayException, IOException, InterruptedException {
    try {
      groupNamespace.markMigrating(FOREVER);
    } catch (StatusRuntimeException e) {
      throw unreachable("leaving namespace " + namespace, e);
    }
    scheduleReconciler(servers).removeFromTemporal();
    for (var run : call("listing runs", () -> new RunLister(temporal, namespace, env).listOpen()))
      terminate(
          toRunKey(run.getExecution()), "the run continues on the group's new Temporal server");
  }

  /**
   * Records a run in the catalog, so that it outlives Temporal even if no worker has seen it yet.
   */
  public void recordInCatalog(RunKey run, ServerRpc servers)
      throws BackstayException, IOException, InterruptedException {
    try {
      new OpenRunReconciler(servers, temporal, namespace, env).record(run, Optional.empty());
    } catch (StatusRuntimeException e) {
      throw unreachable("asking for " + run.workflowId(), e);
    }
  }

  /** The id with which a run first started; empty if Temporal does not know the run. */
  public Optional<String> originalRunId(RunKey run) throws UnreachableException {
    return latest(run.workflowId(), run.runId()).map(LatestRunInfo::originalRunId);
  }

  /** The run that continues the one with this original id; empty if Temporal has none. */
  public Optional<RunKey> findByOriginalRunId(String workflowId, String originalRunId)
      throws UnreachableException {
    return latest(workflowId, "")
        .filter(run -> run.originalRunId().equals(originalRunId))
        .map(run -> toRunKey(run.execution()));
  }

  private void requireNotMoved(RunInput<?> input) throws BackstayException, UnreachableException {
    if (!call("looking up the namespace", () -> groupNamespace.isMigrating(env.now()))) return;
    throw ErrorCode.WRONG_STATE
        .exception("the group has moved to another Temporal server")
        .attempted("start " + input.summary())
        .found("this host still uses " + temporal.getOptions().getTarget())
        .next(
            "on a host of the group, repeat 'backstay temporal move'; on an operator's host, use a new directory from 'backstay group operator add'");
  }

  /**
   * Starts a run with the id {@link RunInput#workflowId}. If such a run is already open with the
   * same input (ignoring the grant), attaches to it instead.
   *
   * @throws BackstayException {@code already-running} if the existing run has a different input
   */
  public StartResult start(RunInput<?> input) throws BackstayException, UnreachableException {
    requireOwnNamespace();
    requireNotMoved(input);
    for (int attempt = 0; attempt < START_ATTEMPTS_MAX; attempt++) {
      Optional<StartResult> begun =
          tryStart(input, options(input, input.workflowId(), "the command line"));
      if (begun.isPresent()) return begun.get();
      Optional<LatestRunInfo> running =
          latest(input.workflowId(), "").filter(LatestRunInfo::isOpen);
      if (running.isPresent()) {
        requireStarted(input, running.get());
        return attach(input, running.get());
      }
    }
    throw ErrorCode.ALREADY_RUNNING
        .exception(
            "cannot attach to a run with id %s: these runs start and finish too quickly"
                .formatted(input.workflowId()))
        .attempted("start " + input.summary())
        .next("to see these runs: backstay run list");
  }

  /**
   * Starts a run with this id, unless another one has started since the caller looked. If several
   * callers name the same predecessor, only one run starts.
   *
   * @param previous the latest run with this id; empty if there is none
   * @param starter who asked for the run, for the web UI
   * @return empty if another run was first
   */
  public Optional<RunKey> startIfNoNewerRun(
      Optional<RunKey> previous, String workflowId, RunInput<?> input, String starter)
      throws BackstayException, UnreachableException {
    requireOwnNamespace();
    requireNotMoved(input);
    // Temporal answers a repeated request id with the existing run, even if that run has finished.
    String request = workflowId + " after " + previous.map(RunKey::runId).orElse("none");
    String requestId = UUID.nameUUIDFromBytes(request.getBytes(StandardCharsets.UTF_8)).toString();
    // The memo tells whether the run is this caller's.
    String caller = "%016x".formatted(env.random().nextLong());
    WorkflowOptions.Builder options =
        options(input, workflowId, starter)
            .setRequestId(requestId)
            .setMemo(Map.of(MEMO_CALLER, caller));
    Optional<RunKey> run = tryStart(input, options).map(StartResult::run);
    if (run.isEmpty()) return run;
    return latest(workflowId, run.get().runId())
        .map(found -> found.startEvent().getMemo().getFieldsMap().get(MEMO_CALLER))
        .filter(json -> json.getData().toStringUtf8().contains(caller))
        .flatMap(_ -> run);
  }

  /**
   * Takes the operator's task of a group recovery that has just started; empty if it offers none.
   */
  public Optional<PrivilegedRepairTask> claimPrivilegedRepair(RunKey run) {
    return PrivilegedRepairTask.claim(temporal, namespace, run.workflowId(), env);
  }

  /**
   * Starts a run, unless Temporal knows one with its id, even one that has ended. Returns whether
   * it did.
   */
  boolean startOnce(RunInput<?> input) throws BackstayException, UnreachableException {
    requireOwnNamespace();
    requireNotMoved(input);
    return tryStart(
            input,
            options(input, input.workflowId(), "a worker")
                .setWorkflowIdReusePolicy(
                    WorkflowIdReusePolicy.WORKFLOW_ID_REUSE_POLICY_REJECT_DUPLICATE))
        .isPresent();
  }

  private static WorkflowOptions.Builder options(
      RunInput<?> input, String workflowId, String starter) {
    return WorkflowOptions.newBuilder()
        .setTaskQueue(TASK_QUEUE)
        .setWorkflowId(workflowId)
        .setWorkflowIdConflictPolicy(WorkflowIdConflictPolicy.WORKFLOW_ID_CONFLICT_POLICY_FAIL)
        .setStaticSummary(SummaryTruncator.toSummaryLine(input.summary()))
        .setStaticDetails(RunInputReader.staticDetails(input, workflowId, starter));
  }

  /** Empty if a run with this id is already running. */
  private Optional<StartResult> tryStart(RunInput<?> input, WorkflowOptions.Builder options)
      throws UnreachableException {
    WorkflowStub stub = client.newUntypedWorkflowStub(input.workflowType(), options.build());
    try {
      RunKey run = toRunKey(stub.start(input));
      return Optional.of(
          new StartResult(run, StartResult.StartedOrAttached.STARTED, input.inputHash()));
    } catch (WorkflowExecutionAlreadyStarted e) {
      return Optional.empty();
    } catch (StatusRuntimeException | WorkflowException e) {
      throw unreachable("starting " + input.workflowId(), e);
    }
  }

  /** Refuses if the existing run is scheduled in Temporal to start later. */
  private void requireStarted(RunInput<?> input, LatestRunInfo running) throws BackstayException {
    Instant begins =
        RunLister.toInstant(running.description().getWorkflowExecutionInfo().getExecutionTime());
    if (!begins.isAfter(env.now())) return;
    throw ErrorCode.ALREADY_RUNNING
        .exception("%s is scheduled in Temporal to start later".formatted(input.workflowId()))
        .attempted("start " + input.summary())
        .found("it starts at " + begins)
        .next("cancel it: backstay run cancel " + input.workflowId());
  }

  private static StartResult attach(RunInput<?> input, LatestRunInfo running)
      throws BackstayException {
    Optional<String> hash = RunInputReader.read(running).map(RunInput::inputHash);
    if (hash.equals(Optional.of(input.inputHash()))) {
      return new StartResult(
          toRunKey(running.execution()), StartResult.StartedOrAttached.ATTACHED, input.inputHash());
    }
    throw ErrorCode.ALREADY_RUNNING
        .exception("%s is already running with a different input".formatted(input.workflowId()))
        .attempted("start " + input.summary())
        .found("input of the existing run: " + RunInputReader.withoutGrant(running))
        .next(
            "wait for it (backstay run wait %1$s) or cancel it (backstay run cancel %1$s)"
                .formatted(input.workflowId()));
  }

  /**
   * Waits a limited time for the run to finish; empty if it is still running. After a reset, waits
   * for the run that continues the work. If the run ended with {@code already-running}, waits for
   * the run that holds the volume, provided it has the same input. {@link RunOutcome#run}
   * identifies the run that produced the outcome.
   */
  public Optional<RunOutcome> await(StartResult started, Duration timeout)
      throws UnreachableException {
    Optional<RunOutcome> outcome = await(started.run(), timeout);
    if (outcome.orElse(null) instanceof RunOutcome.Failed failed && failed.holder().isPresent()) {
      Reservation holder = failed.holder().get();
      if (holder.inputHash().equals(started.inputHash())) return follow(failed, holder, timeout);
    }
    return outcome;
  }

  private Optional<RunOutcome> follow(
      RunOutcome.Failed failed, Reservation holder, Duration timeout) throws UnreachableException {
    Optional<LatestRunInfo> run = latest(holder.workflowId(), "");
    return run.isPresent() && run.get().originalRunId().equals(holder.originalRunId())
        ? await(toRunKey(run.get().execution()), timeout)
        : Optional.of(failed);
  }

  /** Empty if the run is still open, or if its history has expired or was deleted. */
  public Optional<RunOutcome> findOutcome(RunKey run) throws UnreachableException {
    Optional<LatestRunInfo> found = latest(run.workflowId(), run.runId());
    return found.isEmpty() || found.get().isOpen() ? Optional.empty() : await(run, RPC_TIMEOUT);
  }

  /**
   * Like {@link #await(StartResult, Duration)}, but never switches to the run holding the volume.
   */
  public Optional<RunOutcome> await(RunKey run, Duration timeout) throws UnreachableException {
    try {
      Optional<RunOutcome> outcome = histories.awaitOutcome(run, timeout);
      if (outcome.orElse(null) instanceof RunOutcome.Terminated) {
        Optional<RunKey> next = histories.successorAfterReset(run);
        if (next.isPresent()) return await(next.get(), timeout);
      }
      return outcome;
    } catch (StatusRuntimeException e) {
      throw unreachable("waiting for " + run.workflowId(), e);
    }
  }

  /**
   * Cancels the run. The run then stops its operations cleanly, releases the volume and finishes;
   * {@link #await} returns that outcome. Idempotent: a finished run is not affected.
   *
   * @throws BackstayException {@code not-found}
   */
  public void cancel(RunKey run, String reason) throws BackstayException, UnreachableException {
    try {
      temporal
          .blockingStub()
          .requestCancelWorkflowExecution(
              RequestCancelWorkflowExecutionRequest.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity("backstay")
                  .setReason(reason)
                  .setWorkflowExecution(
                      WorkflowExecution.newBuilder()
                          .setWorkflowId(run.workflowId())
                          .setRunId(run.runId()))
                  .build());
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
        throw unreachable("cancelling " + run.workflowId(), e);
      }
      if (latest(run.workflowId(), run.runId()).isEmpty()) throw notFound(run.workflowId());
    }
  }

  /**
   * The latest run with a workflow id, for {@code run wait} and {@code run cancel}.
   *
   * @throws BackstayException {@code not-found}
   */
  public RunKey requireLatestRun(String workflowId) throws BackstayException, UnreachableException {
    return toRunKey(latest(workflowId, "").orElseThrow(() -> notFound(workflowId)).execution());
  }

  /**
   * The workflow type of a run, such as "FullBackup".
   *
   * @throws BackstayException {@code not-found}
   */
  public String workflowType(RunKey run) throws BackstayException, UnreachableException {
    LatestRunInfo found =
        latest(run.workflowId(), run.runId()).orElseThrow(() -> notFound(run.workflowId()));
    return found.description().getWorkflowExecutionInfo().getType().getName();
  }

  /** Terminates a run without any cleanup. The next run of its volume resumes the work. */
  public void terminate(RunKey run, String reason) throws UnreachableException {
    try {
      stub(run).terminate(reason);
    } catch (WorkflowNotFoundException e) {
      // The run has already finished.
    } catch (StatusRuntimeException | WorkflowException e) {
      throw unreachable("terminating " + run.workflowId(), e);
    }
  }

  /** The current step of a run; empty if no worker responds within a few seconds. */
  public Optional<RunStatus> queryCurrentStep(RunKey run) throws UnreachableException {
    try {
      return Optional.ofNullable(stub(run).query("status", RunStatus.class));
    } catch (WorkflowException e) {
      return Optional.empty(); // No worker responded; the description contains the reason.
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) {
        throw unreachable("asking " + run.workflowId(), e);
      }
      return Optional.empty();
    }
  }

  WorkflowStub stub(RunKey run) {
    return client.newUntypedWorkflowStub(
        WorkflowTargetOptions.newBuilder()
            .setWorkflowId(run.workflowId())
            .setRunId(run.runId())
            .build());
  }

  /**
   * A run that has not ended.
   *
   * @param originalRunId the run id used in the run's operation ids
   * @param input empty if the run is not a Backstay run
   */
  public record ActiveRun(RunKey run, String originalRunId, Optional<RunInput<?>> input) {}

  /** The latest run with a workflow id; empty if there is none, or if it has ended. */
  public Optional<ActiveRun> findOpen(String workflowId) throws UnreachableException {
    return latest(workflowId, "")
        .filter(LatestRunInfo::isOpen)
        .map(run ->
            new ActiveRun(
                toRunKey(run.execution()), run.originalRunId(), RunInputReader.read(run)));
  }

  /**
   * All facts about the latest run with a workflow id.
   *
   * @throws BackstayException {@code not-found}
   */
  public RunDescription describe(String workflowId) throws BackstayException, UnreachableException {
    return describe(new RunKey(workflowId, ""));
  }

  /** Describes a specific run rather than the latest run with its workflow id. */
  public RunDescription describe(RunKey wanted) throws BackstayException, UnreachableException {
    LatestRunInfo latest =
        latest(wanted.workflowId(), wanted.runId())
            .orElseThrow(() -> notFound(wanted.workflowId() + " " + wanted.runId()));
    RunKey run = toRunKey(latest.execution());
    try {
      RunListEntry row = new RunLister(temporal, namespace, env).toEntry(latest);
      return new RunDescription(
          row,
          latest.originalRunId(),
          RunInputReader.withoutGrant(latest),
          latest.isOpen() && row.flags().isEmpty() ? queryCurrentStep(run) : Optional.empty(),
          new PendingActivityReader(temporal, namespace).read(latest),
          latest.isOpen() ? Optional.empty() : histories.awaitOutcome(run, RPC_TIMEOUT));
    } catch (StatusRuntimeException e) {
      throw unreachable("describing " + wanted.workflowId(), e);
    }
  }

  /** Why a run is waiting. This is the part of {@link #describe} that changes frequently. */
  public List<RunDescription.RetryingActivity> retryingActivities(RunKey run)
      throws UnreachableException {
    Optional<LatestRunInfo> found = latest(run.workflowId(), run.runId());
    if (found.isEmpty()) return List.of();
    return call(
        "checking what %s is waiting for".formatted(run.workflowId()),
        () -> new PendingActivityReader(temporal, namespace).read(found.get()));
  }

  /** The open child runs of a run, in the order in which they started. */
  public List<RunKey> listOpenChildren(RunKey run) throws UnreachableException {
    return latest(run.workflowId(), run.runId()).stream()
        .flatMap(found -> found.description().getPendingChildrenList().stream())
        .sorted(Comparator.comparingLong(child -> child.getInitiatedId()))
        .map(child -> new RunKey(child.getWorkflowId(), ""))
        .toList();
  }

  /**
   * The newest runs first.
   *
   * @param volume empty for all
   * @param limit maximum number of rows
   */
  public List<RunListEntry> list(Optional<String> volume, ListFilter filter, int limit)
      throws UnreachableException {
    return call(
        "listing runs", () -> new RunLister(temporal, namespace, env).list(volume, filter, limit));
  }

  /** The workflow ids of the open runs of one type. A new run may appear with a short delay. */
  List<String> openWorkflowIds(String workflowType) throws UnreachableException {
    return call("listing runs", () -> new RunLister(temporal, namespace, env).listOpen()).stream()
        .filter(run -> run.getType().getName().equals(workflowType))
        .map(run -> run.getExecution().getWorkflowId())
        .toList();
  }

  /** The runs with a workflow id, newest first. A new run may appear with a short delay. */
  public List<RunListEntry> listByWorkflowId(String workflowId, int limit)
      throws UnreachableException {
    return call(
        "listing runs",
        () -> new RunLister(temporal, namespace, env).listByWorkflowId(workflowId, limit));
  }

  /** The latest run with a workflow id. Unlike the lists, this is never out of date. */
  public Optional<RunListEntry> findLatestEntry(String workflowId) throws UnreachableException {
    Optional<LatestRunInfo> run = latest(workflowId, "");
    return call(
        "asking for " + workflowId,
        () -> run.map(new RunLister(temporal, namespace, env)::toEntry));
  }

  /** Which runs to list. */
  public enum ListFilter {
    OPEN,
    ALL
  }

  private Optional<LatestRunInfo> latest(String workflowId, String runId)
      throws UnreachableException {
    return call(
        "asking for " + workflowId,
        () -> LatestRunInfo.find(temporal, namespace, workflowId, runId));
  }

  private <T> T call(String attempted, Supplier<T> call) throws UnreachableException {
    try {
      return call.get();
    } catch (StatusRuntimeException e) {
      throw unreachable(attempted, e);
    }
  }

  static RunKey toRunKey(WorkflowExecution run) {
    return new RunKey(run.getWorkflowId(), run.getRunId());
  }

  private static BackstayException notFound(String run) {
    return ErrorCode.NOT_FOUND
        .exception("there is no run '%s'".formatted(run.strip()))
        .next("to see all runs: backstay run list");
  }

  private UnreachableException unreachable(String attempted, Exception cause) {
    return new UnreachableException(
        "%s: Temporal at %s, namespace %s: %s"
            .formatted(
                attempted,
                temporal.getOptions().getTarget(),
                namespace,
                TemporalErrors.describe(cause)),
        cause);
  }

  @Override
  public void close() {
    temporal.shutdownNow();
    eventLoop.ifPresent(ClientEventLoop::close);
  }
}
