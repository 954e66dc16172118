package io.backstay.worker;

import com.uber.m3.tally.RootScopeBuilder;
import com.uber.m3.tally.Scope;
import com.uber.m3.tally.ScopeCloseException;
import io.backstay.activity.ShortActivityInterceptor;
import io.backstay.model.BackstayException;
import io.backstay.model.StuckRun;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.wire.ReplicaReplacementInfo;
import io.backstay.wire.ServerRpc;
import io.backstay.workflow.core.RunPayloads;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.MeterRegistry;
import io.temporal.api.workflowservice.v1.GetSystemInfoRequest;
import io.temporal.client.WorkflowClient;
import io.temporal.client.WorkflowClientOptions;
import io.temporal.common.interceptors.WorkerInterceptor;
import io.temporal.common.reporter.MicrometerClientStatsReporter;
import io.temporal.serviceclient.WorkflowServiceStubs;
import io.temporal.worker.Worker;
import io.temporal.worker.WorkerFactory;
import io.temporal.worker.WorkerFactoryOptions;
import io.temporal.worker.WorkerOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the workflows and activities of one group. It connects to Temporal in the background and
 * retries until it succeeds. It creates the namespace and the search attributes, and then polls for
 * tasks until it is closed. If Temporal goes down later, the SDK reconnects automatically.
 */
public final class BackstayWorker implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BackstayWorker.class);

  /** Number of workflows cached in memory. Evicted workflows are replayed when they resume. */
  private static final int CACHED_WORKFLOWS_MAX = 50;

  /** Watching an operation costs only a slot and a virtual thread. */
  private static final int ACTIVITIES_MAX = 1000;

  private static final int WORKFLOW_TASKS_MAX = 8;
  private static final int POLLERS = 2;

  /** Cancellations are delivered through heartbeats, so heartbeats must not be batched for long. */
  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(1);

  /** Long enough that a busy two-core host is not mistaken for a deadlock. */
  private static final Duration DEADLOCK_AFTER = Duration.ofSeconds(10);

  private static final Duration RECONNECT_DELAY = Duration.ofSeconds(2);
  private static final Duration METRICS_INTERVAL = Duration.ofSeconds(10);

  /**
   * How often schedules are synchronized. Each sync recreates lost schedules and copies pauses made
   * in the web UI to the catalog.
   */
  private static final Duration SCHEDULES_INTERVAL = Duration.ofMinutes(1);

  private static final Duration DRAIN_TIMEOUT = Duration.ofSeconds(5);

  /** Less than the time that {@code status} waits for a worker. */
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(3);

  private final WorkerSettings settings;
  private final Scope metrics;
  private final WorkflowServiceStubs temporal;
  private final WorkerFactory factory;
  private final Env env;
  private final TemporalNamespace namespace;
  private final SearchAttributeRegistrar attributes;
  private final ScheduleReconciler schedules;
  private final LateVolumeGauge late;
  private final RetentionMonitor retention;
  private final StuckRunMonitor stuck;
  private final GapBackupScheduler gaps;
  private final VmGapScheduler vmGaps;
  private final SourceVerifyScheduler sources;
  private final DamageRepairScheduler repairs;
  private final NewCopyScheduler copies;
  private final PrimaryArchiveFailover failover;
  private final RunTrackingInterceptor runTracker;
  private final WakeSignal closing;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private volatile boolean closed;
  private volatile boolean hasSearchAttributes;
  private volatile Map<String, String> failingRetention = Map.of();
  private volatile Optional<String> notPollingReason = Optional.of("not connected yet");

  private BackstayWorker(
      WorkerSettings settings,
      ServerRpc servers,
      GroupDiagnoser diagnoser,
      MeterRegistry registry,
      Env env) {
    this.settings = settings;
    this.env = env;
    this.closing = env.newSignal();
    this.metrics =
        new RootScopeBuilder()
            .reporter(new MicrometerClientStatsReporter(registry))
            .reportEvery(com.uber.m3.util.Duration.ofMillis(METRICS_INTERVAL.toMillis()));
    this.temporal =
        WorkflowServiceStubs.newServiceStubs(
            settings.access().stubOptions().setMetricsScope(metrics).build());
    this.namespace =
        new TemporalNamespace(
            temporal, settings.namespace(), settings.access().ownerId(settings.group()));
    this.attributes = new SearchAttributeRegistrar(temporal, settings.namespace());
    this.schedules =
        new ScheduleReconciler(
            new CatalogScheduleStore(servers), new TemporalScheduleStore(namespace, env), env);
    this.late = new LateVolumeGauge(servers, registry, env);
    this.sources =
        new SourceVerifyScheduler(servers, TemporalRunClient.forNamespace(namespace, env)::start);
    TemporalRunClient runs = TemporalRunClient.forNamespace(namespace, env);
    this.retention = new RetentionMonitor(new CatalogScheduleStore(servers), schedules, runs);
    this.stuck =
        new StuckRunMonitor(() -> new RunLister(temporal, settings.namespace(), env).listStuck());
    this.gaps = new GapBackupScheduler(servers, runs);
    this.vmGaps =
        new VmGapScheduler(servers, runs::start, id -> runs.findOpen(id).isPresent(), env);
    this.repairs =
        new DamageRepairScheduler(servers, TemporalRunClient.forNamespace(namespace, env), env);
    this.copies =
        new NewCopyScheduler(
            servers, TemporalRunClient.forNamespace(namespace, env), registry, env);
    this.failover =
        new PrimaryArchiveFailover(
            servers,
            PrimaryArchiveFailover.workflowAccess(TemporalRunClient.forNamespace(namespace, env)),
            env);
    OpenRunReconciler open = new OpenRunReconciler(servers, temporal, settings.namespace(), env);
    this.runTracker = new RunTrackingInterceptor(open, env);
    this.factory = WorkerFactory.newInstance(client(), factoryOptions(env, runTracker));
    Worker worker = factory.newWorker(settings.taskQueue(), workerOptions(settings.temporal()));
    WorkflowRegistrar.registerWorkflows(worker);
    WorkflowRegistrar.registerActivities(
        worker, servers, open.liveness(), diagnoser, () -> hasSearchAttributes, registry, env);
  }

  /** Returns immediately; {@link #notPollingReason} says whether the connection works. */
  public static BackstayWorker start(
      WorkerSettings settings,
      ServerRpc servers,
      GroupDiagnoser diagnoser,
      MeterRegistry registry,
      Env env) {
    BackstayWorker worker = new BackstayWorker(settings, servers, diagnoser, registry, env);
    env.startVirtualThread("connect to Temporal", worker::work);
    return worker;
  }

  private WorkflowClient client() {
    return WorkflowClient.newInstance(
        temporal,
        WorkflowClientOptions.newBuilder()
            .setNamespace(settings.namespace())
            .setDataConverter(RunPayloads.converter())
            .setWorkerHeartbeatInterval(
                Duration.ofSeconds(-1)) // The pinned Temporal version lacks worker heartbeats.
            .build());
  }

  static WorkerFactoryOptions factoryOptions(Env env, WorkerInterceptor... more) {
    Stream<WorkerInterceptor> always =
        Stream.of(new ShortActivityInterceptor(env), new BadSignalInterceptor());
    return WorkerFactoryOptions.newBuilder()
        .setWorkflowCacheSize(CACHED_WORKFLOWS_MAX)
        .setUsingVirtualWorkflowThreads(true)
        .setWorkerInterceptors(
            Stream.concat(always, Stream.of(more)).toArray(WorkerInterceptor[]::new))
        .build();
  }

  static WorkerOptions workerOptions(WorkerSettings.TemporalKind temporal) {
    WorkerOptions.Builder options =
        WorkerOptions.newBuilder()
            .setUsingVirtualThreads(true)
            .setMaxConcurrentActivityExecutionSize(ACTIVITIES_MAX)
            .setMaxConcurrentWorkflowTaskExecutionSize(WORKFLOW_TASKS_MAX)
            .setMaxConcurrentWorkflowTaskPollers(POLLERS)
            .setMaxConcurrentActivityTaskPollers(POLLERS)
            .setMaxHeartbeatThrottleInterval(HEARTBEAT_INTERVAL)
            .setDefaultDeadlockDetectionTimeout(DEADLOCK_AFTER.toMillis());
    return switch (temporal) {
      case SERVER -> options.build();
      case TEST_SERVER -> options.setStickyQueueScheduleToStartTimeout(Duration.ZERO).build();
    };
  }

  /** Each duty is a separate task, so that one that fails does not hold up the others. */
  private void work() {
    connect();
    tasks.add(runTracker.start());
    schedulePeriodic(NewCopyScheduler.POLL_INTERVAL, "replace missing copies", copies::poll);
    schedulePeriodic(
        PrimaryArchiveFailover.INTERVAL,
        "redirect backups from unreachable archives",
        failover::check);
    schedulePeriodic(SCHEDULES_INTERVAL, "synchronize the schedules", this::reconcileSchedules);
    inOwnNamespace("find stuck runs", stuck::check);
    inOwnNamespace("find late backups", late::update);
    inOwnNamespace(
        "check the retention schedules", () -> failingRetention = retention.findFailing());
    inOwnNamespace("close gaps in the backups", gaps::startDue);
    schedulePeriodic(
        VmGapScheduler.POLL_INTERVAL, "close gaps in the continuous backup of VMs", vmGaps::poll);
    inOwnNamespace("verify converted disks", sources::startDue);
    inOwnNamespace("repair damaged points", repairs::startDue);
    if (closed) tasks.forEach(PeriodicTask::stop);
  }

  private void schedulePeriodic(Duration interval, String name, PeriodicTask.Body body) {
    tasks.add(
        new PeriodicTask(env, name, interval, body).withRetryDelay(RECONNECT_DELAY).startNow());
  }

  /** The namespace may have been replaced by that of another group, which must not be changed. */
  private void inOwnNamespace(String name, PeriodicTask.Body body) {
    schedulePeriodic(
        SCHEDULES_INTERVAL,
        name,
        () -> {
          if (notPollingReason.isEmpty()) body.run();
        });
  }

  /**
   * Synchronizes the schedules in Temporal with the catalog, for example after Temporal lost its
   * database.
   */
  private void reconcileSchedules() throws BackstayException, IOException, InterruptedException {
    maintainNamespace();
    if (namespace.isMigrating(env.now())) schedules.removeFromTemporal();
    else schedules.reconcile();
  }

  /** Creates the namespace. Never takes over a namespace that belongs to another group. */
  private void maintainNamespace() throws BackstayException {
    try {
      if (!namespace.requireOwned()) namespace.ensureExists();
      // Runs cannot continue without the namespace and the search attributes that they set.
      hasSearchAttributes = attributes.ensureRegistered();
    } catch (BackstayException e) {
      factory.suspendPolling();
      reportError(e.getMessage());
      throw e;
    }
    if (notPollingReason.isPresent()) factory.resumePolling();
    notPollingReason = Optional.empty();
  }

  private void connect() {
    while (!closed) {
      try {
        namespace.ensureExists();
        hasSearchAttributes = attributes.ensureRegistered();
        factory.start();
        notPollingReason = Optional.empty();
        LOG.info(
            "worker started for namespace {} on Temporal {}, task queue {}",
            settings.namespace(),
            settings.access().address(),
            settings.taskQueue());
        return;
      } catch (BackstayException | RuntimeException e) {
        reportError(
            "Temporal at %s: %s"
                .formatted(settings.access().address(), TemporalErrors.describe(e)));
      }
      if (pause()) return;
    }
  }

  private void reportError(String what) {
    if (!notPollingReason.equals(Optional.of(what))) LOG.warn("{}; trying again", what);
    notPollingReason = Optional.of(what);
  }

  /** True if the worker was closed meanwhile. */
  private boolean pause() {
    try {
      return closing.await(RECONNECT_DELAY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  /** Why the worker is not polling; empty after its first poll. */
  public Optional<String> notPollingReason() {
    return notPollingReason;
  }

  /** Probes directly, because a long poll takes minutes to detect a dead Temporal host. */
  public boolean canReachTemporal() {
    try {
      temporal
          .blockingStub()
          .withDeadlineAfter(PROBE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
          .getSystemInfo(GetSystemInfoRequest.getDefaultInstance());
      return true;
    } catch (StatusRuntimeException e) {
      return false;
    }
  }

  /** Runs that were stuck at the last two checks, which are a minute apart. */
  public List<StuckRun> stuckRuns() {
    return stuck.stuckRuns();
  }

  /** The latest error of each retention schedule that keeps failing; refreshed every minute. */
  public Map<String, String> failingRetention() {
    return failingRetention;
  }

  /** The progress of new copies; empty if it is not known now. */
  public Optional<ReplicaReplacementInfo> replicaRepairProgress() {
    return copies.progress();
  }

  /** Whether search attributes are set on runs; false until connected. */
  public boolean hasSearchAttributes() {
    return hasSearchAttributes;
  }

  /** Stops polling and watching. Operations on the servers keep running. */
  @Override
  public void close() {
    closed = true;
    closing.signal();
    tasks.forEach(PeriodicTask::stop);
    factory.shutdownNow();
    factory.awaitTermination(DRAIN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    temporal.shutdownNow();
    closeMetrics();
  }

  private void closeMetrics() {
    try {
      metrics.close();
    } catch (ScopeCloseException e) {
      LOG.warn("could not report the final metrics: {}", e.toString());
    }
  }
}
