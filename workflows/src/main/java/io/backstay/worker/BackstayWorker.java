package io.backstay.worker;

import com.uber.m3.tally.RootScopeBuilder;
import com.uber.m3.tally.Scope;
import com.uber.m3.tally.ScopeCloseException;
import io.backstay.activity.ShortActivities;
import io.backstay.model.RefusedException;
import io.backstay.model.StuckRun;
import io.backstay.planning.GroupDiagnoser;
import io.backstay.seam.Gate;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.wire.NewCopyFacts;
import io.backstay.wire.Servers;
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
  private static final Duration HEARTBEAT_EVERY = Duration.ofSeconds(1);

  /** Long enough that a busy two-core host is not mistaken for a deadlock. */
  private static final Duration DEADLOCK_AFTER = Duration.ofSeconds(10);

  private static final Duration CONNECT_AGAIN_AFTER = Duration.ofSeconds(2);
  private static final Duration METRICS_EVERY = Duration.ofSeconds(10);

  /**
   * How often schedules are synchronized. Each sync recreates lost schedules and copies pauses made
   * in the web UI to the catalog.
   */
  private static final Duration SCHEDULES_EVERY = Duration.ofMinutes(1);

  private static final Duration DRAIN_WITHIN = Duration.ofSeconds(5);

  /** Less than the time that {@code status} waits for a worker. */
  private static final Duration PROBE_MAX = Duration.ofSeconds(3);

  private final WorkerSettings settings;
  private final Scope metrics;
  private final WorkflowServiceStubs temporal;
  private final WorkerFactory factory;
  private final Time time;
  private final GroupNamespace namespace;
  private final SearchAttributes attributes;
  private final Schedules schedules;
  private final LateVolumes late;
  private final GapBackups gaps;
  private final SourceVerifier sources;
  private final DamageRepairs repairs;
  private final AutomaticCopies copies;
  private final PrimaryFailover failover;
  private final RunKeeper keeper;
  private final Gate closing;
  private final List<PeriodicTask> tasks = new CopyOnWriteArrayList<>();
  private volatile boolean closed;
  private volatile boolean searchable;
  private volatile List<StuckRun> stuck = List.of();
  private volatile Optional<String> trouble = Optional.of("not connected yet");

  private BackstayWorker(
      WorkerSettings settings,
      Servers servers,
      GroupDiagnoser diagnoser,
      MeterRegistry registry,
      Time time) {
    this.settings = settings;
    this.time = time;
    this.closing = time.gate();
    this.metrics =
        new RootScopeBuilder()
            .reporter(new MicrometerClientStatsReporter(registry))
            .reportEvery(com.uber.m3.util.Duration.ofMillis(METRICS_EVERY.toMillis()));
    this.temporal =
        WorkflowServiceStubs.newServiceStubs(
            settings.access().stubs().setMetricsScope(metrics).build());
    this.namespace =
        new GroupNamespace(
            temporal, settings.namespace(), settings.access().owner(settings.group()));
    this.attributes = new SearchAttributes(temporal, settings.namespace());
    this.schedules =
        new Schedules(new CatalogSchedules(servers), new TemporalSchedules(namespace, time), time);
    this.late = new LateVolumes(servers, registry, time);
    this.sources = new SourceVerifier(servers, Runs.on(namespace, time)::start);
    this.gaps = new GapBackups(servers, Runs.on(namespace, time));
    this.repairs = new DamageRepairs(servers, Runs.on(namespace, time), time);
    this.copies = new AutomaticCopies(servers, Runs.on(namespace, time), registry, time);
    this.failover =
        new PrimaryFailover(servers, PrimaryFailover.through(Runs.on(namespace, time)), time);
    OpenRuns open = new OpenRuns(servers, temporal, settings.namespace(), time);
    this.keeper = new RunKeeper(open, time);
    this.factory = WorkerFactory.newInstance(client(), factoryOptions(time, keeper));
    Worker worker = factory.newWorker(settings.taskQueue(), workerOptions(settings.temporal()));
    Registration.workflows(worker);
    Registration.activities(
        worker, servers, open.holders(), diagnoser, () -> searchable, registry, time);
  }

  /** Returns immediately; {@link #trouble} says whether the connection works. */
  public static BackstayWorker start(
      WorkerSettings settings,
      Servers servers,
      GroupDiagnoser diagnoser,
      MeterRegistry registry,
      Time time) {
    BackstayWorker worker = new BackstayWorker(settings, servers, diagnoser, registry, time);
    time.fork("connect to Temporal", worker::work);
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

  static WorkerFactoryOptions factoryOptions(Time time, WorkerInterceptor... more) {
    Stream<WorkerInterceptor> always = Stream.of(new ShortActivities(time), new SafeSignals());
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
            .setMaxHeartbeatThrottleInterval(HEARTBEAT_EVERY)
            .setDefaultDeadlockDetectionTimeout(DEADLOCK_AFTER.toMillis());
    return switch (temporal) {
      case SERVER -> options.build();
      case TEST_SERVER -> options.setStickyQueueScheduleToStartTimeout(Duration.ZERO).build();
    };
  }

  /** Each duty is a separate task, so that one that fails does not hold up the others. */
  private void work() {
    connect();
    tasks.add(keeper.start());
    every(AutomaticCopies.LOOK_EVERY, "replace missing copies", copies::look);
    every(PrimaryFailover.INTERVAL, "redirect backups from unreachable archives", failover::check);
    every(SCHEDULES_EVERY, "synchronize the schedules", this::keepSchedules);
    inOwnNamespace(
        "find stuck runs", () -> stuck = new RunRows(temporal, settings.namespace(), time).stuck());
    inOwnNamespace("find late backups", late::measure);
    inOwnNamespace("close gaps in the backups", gaps::begin);
    inOwnNamespace("verify converted disks", sources::begin);
    inOwnNamespace("repair damaged points", repairs::begin);
    if (closed) tasks.forEach(PeriodicTask::stop);
  }

  private void every(Duration interval, String name, PeriodicTask.Body body) {
    tasks.add(
        new PeriodicTask(time, name, interval, body).retryingAfter(CONNECT_AGAIN_AFTER).startNow());
  }

  /** The namespace may have been replaced by that of another group, which must not be changed. */
  private void inOwnNamespace(String name, PeriodicTask.Body body) {
    every(
        SCHEDULES_EVERY,
        name,
        () -> {
          if (trouble.isEmpty()) body.run();
        });
  }

  /**
   * Synchronizes the schedules in Temporal with the catalog, for example after Temporal lost its
   * database (rule S1).
   */
  private void keepSchedules() throws RefusedException, IOException, InterruptedException {
    keepNamespace();
    if (namespace.isLeft(time.now())) schedules.withdraw();
    else schedules.reconcile();
  }

  /** Creates the namespace. Never takes over a namespace that belongs to another group. */
  private void keepNamespace() throws RefusedException {
    try {
      if (!namespace.requireOurs()) namespace.ensure();
      // Runs cannot continue without the namespace and the search attributes that they set.
      searchable = attributes.ensure();
    } catch (RefusedException e) {
      factory.suspendPolling();
      say(e.getMessage());
      throw e;
    }
    if (trouble.isPresent()) factory.resumePolling();
    trouble = Optional.empty();
  }

  private void connect() {
    while (!closed) {
      try {
        namespace.ensure();
        searchable = attributes.ensure();
        factory.start();
        trouble = Optional.empty();
        LOG.info(
            "worker started for namespace {} on Temporal {}, task queue {}",
            settings.namespace(),
            settings.access().address(),
            settings.taskQueue());
        return;
      } catch (RefusedException | RuntimeException e) {
        say("Temporal at %s: %s".formatted(settings.access().address(), CallFailure.reason(e)));
      }
      if (pause()) return;
    }
  }

  private void say(String what) {
    if (!trouble.equals(Optional.of(what))) LOG.warn("{}; trying again", what);
    trouble = Optional.of(what);
  }

  /** True if the worker was closed meanwhile. */
  private boolean pause() {
    try {
      return closing.await(CONNECT_AGAIN_AFTER);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  /** Why the worker is not polling; empty after its first poll. */
  public Optional<String> trouble() {
    return trouble;
  }

  /** Probes directly, because a long poll takes minutes to detect a dead Temporal host. */
  public boolean reachesTemporal() {
    try {
      temporal
          .blockingStub()
          .withDeadlineAfter(PROBE_MAX.toMillis(), TimeUnit.MILLISECONDS)
          .getSystemInfo(GetSystemInfoRequest.getDefaultInstance());
      return true;
    } catch (StatusRuntimeException e) {
      return false;
    }
  }

  /** Runs that were stuck at the last check, at most a minute ago. */
  public List<StuckRun> stuck() {
    return stuck;
  }

  /** The progress of new copies; empty if it is not known now. */
  public Optional<NewCopyFacts> newCopies() {
    return copies.facts();
  }

  /** Whether search attributes are set on runs; false until connected. */
  public boolean searchable() {
    return searchable;
  }

  /** Stops polling and watching. Operations on the servers keep running (rule K3). */
  @Override
  public void close() {
    closed = true;
    closing.open();
    tasks.forEach(PeriodicTask::stop);
    factory.shutdownNow();
    factory.awaitTermination(DRAIN_WITHIN.toMillis(), TimeUnit.MILLISECONDS);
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
