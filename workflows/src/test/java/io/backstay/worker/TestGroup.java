package io.backstay.worker;

import static io.temporal.api.enums.v1.EventType.EVENT_TYPE_WORKFLOW_EXECUTION_CANCEL_REQUESTED;
import static io.temporal.api.enums.v1.EventType.EVENT_TYPE_WORKFLOW_TASK_COMPLETED;

import com.google.protobuf.ByteString;
import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.activity.ProgressUpdate;
import io.backstay.activity.RunLiveness;
import io.backstay.activity.TemporalRunLiveness;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorInfo;
import io.backstay.model.StandbyServer;
import io.backstay.model.WriteLogConfig;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.core.RunPayloads;
import io.backstay.workflow.core.RunSearchAttributes;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.placement.ChangePrimaryWorkflow;
import io.backstay.workflow.placement.DrainVolumeWorkflow;
import io.backstay.workflow.placement.DrainWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.placement.NewCopyWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.replication.SynchronizeWorkflow;
import io.backstay.workflow.standby.SwitchTargetWorkflow;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.temporal.api.common.v1.Payload;
import io.temporal.api.common.v1.Payloads;
import io.temporal.api.common.v1.WorkflowType;
import io.temporal.api.enums.v1.IndexedValueType;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.sdk.v1.WorkflowMetadata;
import io.temporal.api.taskqueue.v1.TaskQueue;
import io.temporal.api.testservice.v1.TestServiceGrpc;
import io.temporal.api.testservice.v1.UnlockTimeSkippingRequest;
import io.temporal.api.workflowservice.v1.StartWorkflowExecutionRequest;
import io.temporal.client.WorkflowClient;
import io.temporal.client.WorkflowClientOptions;
import io.temporal.client.WorkflowException;
import io.temporal.common.interceptors.WorkerInterceptor;
import io.temporal.serviceclient.WorkflowServiceStubs;
import io.temporal.serviceclient.WorkflowServiceStubsOptions;
import io.temporal.testing.TestEnvironmentOptions;
import io.temporal.testing.TestWorkflowEnvironment;
import io.temporal.worker.Worker;
import io.temporal.worker.WorkerFactory;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** A group in memory whose worker uses the Java test server in the same process. */
final class TestGroup implements AutoCloseable {
  static final Duration LONG_ENOUGH = Duration.ofSeconds(120);

  /** Gives an unlocked timer the time to fire, because one release too many is an error. */
  private static final int POLLS_PER_UNLOCK = 40;

  final FastForwardEnv time;
  final MemoryServers servers;
  final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  final TemporalRunClient runs;

  /** Supplies the problems that the RecoverGroup workflow diagnoses. */
  volatile GroupDiagnoser diagnoser = List::of;

  private final TestWorkflowEnvironment temporal;
  private final boolean own;
  private final String namespace;
  private final List<TestWorker> workers = new ArrayList<>();

  private TestGroup(TestWorkflowEnvironment temporal, boolean own, String namespace) {
    this(temporal, own, namespace, new FastForwardEnv());
  }

  private TestGroup(
      TestWorkflowEnvironment temporal, boolean own, String namespace, FastForwardEnv time) {
    this(temporal, own, namespace, time, new MemoryServers(time));
  }

  private TestGroup(
      TestWorkflowEnvironment temporal,
      boolean own,
      String namespace,
      FastForwardEnv time,
      MemoryServers servers) {
    this.time = time;
    this.servers = servers;
    this.temporal = temporal;
    this.own = own;
    this.namespace = namespace;
    this.runs =
        TemporalRunClient.forNamespace(temporal.getWorkflowServiceStubs(), namespace, Env.system());
  }

  static TestWorkflowEnvironment newTemporal() {
    TestEnvironmentOptions.Builder options =
        TestEnvironmentOptions.newBuilder()
            .setWorkflowClientOptions(
                WorkflowClientOptions.newBuilder()
                    .setDataConverter(RunPayloads.converter())
                    .build());
    RunSearchAttributes.ALL.forEach(key ->
        options.registerSearchAttribute(
            key.getName(), IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD));
    return TestWorkflowEnvironment.newInstance(options.build());
  }

  /** A group with the plain volume vol0, which has two points, and with one worker. */
  static TestGroup start() {
    TestGroup group = new TestGroup(newTemporal(), true, "UnitTest");
    group.servers.protect("vol0", 2);
    group.startWorker();
    return group;
  }

  /**
   * A group that also has volume log0, in its own namespace of a Temporal server that other groups
   * use too.
   */
  static TestGroup inNamespace(TestWorkflowEnvironment temporal, String namespace) {
    TestGroup group = new TestGroup(temporal, false, namespace);
    group.servers.protect("vol0", 2);
    group.servers.protectLogged("log0", 4);
    group.servers.protectDeleted("gone");
    return group;
  }

  /** The same servers with a Temporal that knows none of their runs, and without a worker. */
  TestGroup inEmptyTemporal() {
    return new TestGroup(temporal, false, namespace + "-emptied", time, servers);
  }

  TestWorker startWorker() {
    TestWorker worker =
        new TestWorker(stubs -> new TemporalRunLiveness(stubs, namespace), _ -> List.of());
    workers.add(worker);
    return worker;
  }

  /**
   * A worker that records its runs and their plans in the catalog (rule C1). The test decides when
   * the catalog is compared with Temporal: see {@link #openRuns()}.
   */
  TestWorker startRecordingWorker() {
    TestWorker worker =
        new TestWorker(
            stubs -> openRuns(stubs).liveness(),
            stubs -> List.of(new RunTrackingInterceptor(openRuns(stubs), time)));
    workers.add(worker);
    return worker;
  }

  OpenRunReconciler openRuns() {
    return openRuns(temporal.getWorkflowServiceStubs());
  }

  private OpenRunReconciler openRuns(WorkflowServiceStubs stubs) {
    return new OpenRunReconciler(servers.withoutHooks(), stubs, namespace, time);
  }

  /** Waits for the run that continues a lost one. */
  RunOutcome awaitRestarted(StartResult lost) throws UnreachableException {
    RunKey next =
        runs.findByOriginalRunId(lost.run().workflowId(), lost.run().runId()).orElseThrow();
    return await(new StartResult(next, lost.mode(), lost.inputHash()));
  }

  StartResult startRun(RunInput<?> input) throws UnreachableException, BackstayException {
    if (input instanceof ReplicateWorkflow.Input replicate) servers.addArchive(replicate.to());
    if (input instanceof HealWorkflow.Input heal) servers.addArchive(heal.from());
    if (input instanceof SynchronizeWorkflow.Input sync) servers.addArchive(sync.archive());
    if (input instanceof ChangePrimaryWorkflow.Input change) addCopy(change);
    if (input instanceof SwitchTargetWorkflow.Input change) addStandby(change);
    if (input instanceof DrainWorkflow.Input drain) servers.addArchive(drain.to());
    if (input instanceof DrainVolumeWorkflow.Input drain) servers.addArchive(drain.to());
    if (input instanceof NewCopiesWorkflow.Input || input instanceof NewCopyWorkflow.Input)
      loseCopy();
    if (input instanceof RecoverWorkflow.Input recover)
      servers.discardLog(recover.volume(), 7, Instant.now());
    return runs.start(input);
  }

  /** The second copy of log0 is on a1, which is down; a2 has no copy. */
  private void loseCopy() {
    addCopy(new ChangePrimaryWorkflow.Input("log0", "a1", null));
    servers.addArchive("a2");
    servers.stop("a1");
  }

  /** The storage serves the volume too. */
  private void addStandby(SwitchTargetWorkflow.Input change) {
    servers
        .recordAt("c0", change.volume())
        .filter(record -> record.log().isPresent() && !record.storages().contains(change.to()))
        .ifPresent(record -> {
          WriteLogConfig log = record.log().get();
          StandbyServer standby = new StandbyServer(change.to(), "/own/data", log, null, false);
          servers.protect(record.withStandbys(List.of(standby)));
        });
  }

  /** Both archives receive the log. */
  private void addCopy(ChangePrimaryWorkflow.Input change) {
    servers.addArchive(change.to());
    servers
        .recordAt("c0", change.volume())
        .filter(record -> !record.allArchives().contains(change.to()))
        .ifPresent(record -> servers.protect(record.withAddedArchive(change.to())));
  }

  /**
   * Starts a run as {@code temporal workflow start --type --workflow-id --input} does. The input's
   * metadata says only that it is JSON.
   *
   * @param json null for no input
   */
  StartResult startRaw(String type, String workflowId, String json) {
    StartWorkflowExecutionRequest.Builder request =
        StartWorkflowExecutionRequest.newBuilder()
            .setNamespace(namespace)
            .setRequestId(workflowId + type)
            .setWorkflowId(workflowId)
            .setWorkflowType(WorkflowType.newBuilder().setName(type))
            .setTaskQueue(TaskQueue.newBuilder().setName(TemporalRunClient.TASK_QUEUE));
    if (json != null) {
      request.setInput(
          Payloads.newBuilder()
              .addPayloads(
                  Payload.newBuilder()
                      .putMetadata("encoding", ByteString.copyFromUtf8("json/plain"))
                      .setData(ByteString.copyFromUtf8(json))));
    }
    String runId =
        temporal
            .getWorkflowServiceStubs()
            .blockingStub()
            .startWorkflowExecution(request.build())
            .getRunId();
    return new StartResult(
        new RunKey(workflowId, runId), StartResult.StartedOrAttached.STARTED, "");
  }

  /** Starts a run that must be refused, and returns the reason. */
  ErrorInfo expectError(RunInput<?> input) throws UnreachableException, BackstayException {
    RunOutcome outcome = run(input);
    if (outcome instanceof RunOutcome.Failed failed) return failed.error();
    throw new AssertionError("not refused: " + outcome);
  }

  /** Starts a run that must succeed, and returns its result. */
  <T> T expectResult(RunInput<?> input, Class<T> result)
      throws UnreachableException, BackstayException {
    return expectResult(startRun(input), result);
  }

  <T> T expectResult(StartResult started, Class<T> result) throws UnreachableException {
    RunOutcome outcome = awaitOutcome(started);
    if (outcome instanceof RunOutcome.Completed done) return done.resultAs(result);
    throw new AssertionError("not completed: " + outcome);
  }

  /** Waits until a condition is true, while the run continues. */
  void until(BooleanSupplier condition) {
    for (int i = 0; i < 6000; i++) {
      if (condition.getAsBoolean()) return;
      LockSupport.parkNanos(Duration.ofMillis(5).toNanos());
    }
    throw new AssertionError("timed out waiting for the condition");
  }

  /** Waits until a recovery asks a question. */
  RecoverWorkflow.ApprovalRequest awaitApprovalRequest(String name) {
    RecoveryApprovalClient recoveries = new RecoveryApprovalClient(runs);
    List<RecoverWorkflow.ApprovalRequest> asked = new ArrayList<>();
    until(() -> {
      try {
        recoveries.pendingRequest(name).ifPresent(asked::add);
      } catch (BackstayException | UnreachableException e) {
        throw new AssertionError(e);
      }
      return !asked.isEmpty();
    });
    return asked.getFirst();
  }

  RunStatus status(StartResult started) {
    try {
      return runs.queryCurrentStep(started.run()).orElseThrow();
    } catch (UnreachableException e) {
      throw new AssertionError(e);
    }
  }

  /** Starts a run and waits for it to finish. Delays between attempts are skipped. */
  RunOutcome run(RunInput<?> input) throws UnreachableException, BackstayException {
    return awaitOutcome(startRun(input));
  }

  RunOutcome awaitOutcome(StartResult started) throws UnreachableException {
    try {
      temporal
          .getWorkflowClient()
          .newUntypedWorkflowStub(started.run().workflowId())
          .getResult(Object.class);
    } catch (WorkflowException e) {
      // the outcome is reported below
    }
    return await(started);
  }

  /**
   * Waits for a run that somebody else has started, and skips its timers. The test server keeps
   * time locked after a child workflow has failed, so all locks are released while the run sleeps.
   */
  RunOutcome awaitOutcome(String workflowId) throws UnreachableException, BackstayException {
    var clock = TestServiceGrpc.newBlockingStub(temporal.getWorkflowServiceStubs().getRawChannel());
    AtomicInteger polls = new AtomicInteger();
    until(() -> {
      HistoryEvent last = client().fetchHistory(workflowId).getLastEvent();
      boolean isAsleep = last.hasTimerStartedEventAttributes();
      if (!isAsleep) polls.set(0);
      else if (polls.incrementAndGet() % POLLS_PER_UNLOCK == 0)
        clock.unlockTimeSkipping(UnlockTimeSkippingRequest.getDefaultInstance());
      return last.hasWorkflowExecutionCompletedEventAttributes()
          || last.hasWorkflowExecutionFailedEventAttributes();
    });
    return await(
        new StartResult(
            runs.requireLatestRun(workflowId), StartResult.StartedOrAttached.ATTACHED, ""));
  }

  /** How long a finished run took on Temporal's clock. */
  Duration duration(String workflowId) {
    var events = client().fetchHistory(workflowId).getEvents();
    return Duration.ofSeconds(
        events.getLast().getEventTime().getSeconds()
            - events.getFirst().getEventTime().getSeconds());
  }

  /** Sends a progress update to the run, as its activities do. */
  void sendProgress(StartResult started, ProgressUpdate update) {
    client().newUntypedWorkflowStub(started.run().workflowId()).signal("progress", update);
  }

  /** Sends a signal like a user of the web UI. */
  void signal(StartResult started, String name, Object... arguments) {
    client().newUntypedWorkflowStub(started.run().workflowId()).signal(name, arguments);
  }

  /** The web UI's view of a running run. */
  String details(StartResult started) {
    return client()
        .newUntypedWorkflowStub(started.run().workflowId())
        .query("__temporal_workflow_metadata", WorkflowMetadata.class)
        .getCurrentDetails();
  }

  RunOutcome await(StartResult started) throws UnreachableException {
    Optional<RunOutcome> outcome = runs.await(started, LONG_ENOUGH);
    if (outcome.isEmpty())
      throw new AssertionError(
          "%s does not end: %s%n%s"
              .formatted(started, show(started), history(started.run().workflowId())));
    return outcome.get();
  }

  String show(StartResult started) throws UnreachableException {
    try {
      return runs.describe(started.run().workflowId()).toString();
    } catch (BackstayException e) {
      return e.error().toString();
    }
  }

  /** As {@code temporal workflow terminate} does. */
  void terminate(String workflowId) {
    client().newUntypedWorkflowStub(workflowId).terminate("a test");
  }

  /**
   * Cancels the latest run and returns when its workflow code has noticed. The test server loses a
   * run whose activity ends while the workflow requests its cancellation; a real server does not.
   */
  void cancel(String workflowId) throws UnreachableException, BackstayException {
    runs.cancel(new RunKey(workflowId, ""), "a test");
    for (int i = 0; i < 1000 && !hasSeenCancel(workflowId); i++) {
      LockSupport.parkNanos(Duration.ofMillis(5).toNanos());
    }
  }

  /**
   * Whether the workflow has processed its cancellation, in a task that started after the request.
   */
  boolean hasSeenCancel(String workflowId) {
    return client().fetchHistory(workflowId).getEvents().stream()
        .dropWhile(event -> event.getEventType() != EVENT_TYPE_WORKFLOW_EXECUTION_CANCEL_REQUESTED)
        .dropWhile(event -> !event.hasWorkflowTaskStartedEventAttributes())
        .anyMatch(event -> event.getEventType() == EVENT_TYPE_WORKFLOW_TASK_COMPLETED);
  }

  /** The history of the latest run, as JSON for the replayer. */
  String history(String workflowId) {
    return client().fetchHistory(workflowId).toJson(true);
  }

  private WorkflowClient client() {
    return WorkflowClient.newInstance(
        temporal.getWorkflowServiceStubs(),
        WorkflowClientOptions.newBuilder().setNamespace(namespace).build());
  }

  @Override
  public void close() {
    workers.forEach(TestWorker::close);
    if (own) temporal.close();
  }

  /** A worker with its own link to Temporal. */
  final class TestWorker implements AutoCloseable {
    private final SeverableLink link = new SeverableLink();
    private final WorkflowServiceStubs stubs;
    private final WorkerFactory factory;

    TestWorker(
        Function<WorkflowServiceStubs, RunLiveness> holders,
        Function<WorkflowServiceStubs, List<WorkerInterceptor>> interceptors) {
      stubs =
          WorkflowServiceStubs.newServiceStubs(
              WorkflowServiceStubsOptions.newBuilder()
                  .setChannel(temporal.getWorkflowServiceStubs().getRawChannel())
                  .setGrpcClientInterceptors(List.of(link))
                  .build());
      WorkflowClient client =
          WorkflowClient.newInstance(
              stubs,
              WorkflowClientOptions.newBuilder()
                  .setNamespace(namespace)
                  .setIdentity("worker")
                  .setDataConverter(RunPayloads.converter())
                  .setWorkerHeartbeatInterval(Duration.ofSeconds(-1))
                  .build());
      WorkerInterceptor[] more = interceptors.apply(stubs).toArray(WorkerInterceptor[]::new);
      factory = WorkerFactory.newInstance(client, BackstayWorker.factoryOptions(time, more));
      Worker worker =
          factory.newWorker(
              TemporalRunClient.TASK_QUEUE,
              BackstayWorker.workerOptions(WorkerSettings.TemporalKind.TEST_SERVER));
      WorkflowRegistrar.registerWorkflows(worker);
      WorkflowRegistrar.registerActivities(
          worker,
          servers,
          holders.apply(stubs),
          () -> diagnoser.diagnose(),
          () -> true,
          metrics,
          time);
      factory.start();
    }

    /** From now on, nothing from this worker reaches Temporal. */
    void die() {
      link.sever();
      factory.shutdownNow();
    }

    @Override
    public void close() {
      factory.shutdownNow();
    }
  }
}
