package io.backstay.worker;

import io.backstay.model.BackstayException;
import io.backstay.model.OpenRun;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.platform.WakeSignal;
import io.backstay.policy.Plan;
import io.backstay.wire.Cbor;
import io.temporal.activity.ActivityExecutionContext;
import io.temporal.common.interceptors.ActivityInboundCallsInterceptor;
import io.temporal.common.interceptors.ActivityInboundCallsInterceptorBase;
import io.temporal.common.interceptors.WorkerInterceptorBase;
import io.temporal.common.interceptors.WorkflowInboundCallsInterceptor;
import io.temporal.common.interceptors.WorkflowInboundCallsInterceptorBase;
import io.temporal.workflow.Workflow;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells {@link OpenRunReconciler} when this worker's runs start, plan and end. */
final class RunTrackingInterceptor extends WorkerInterceptorBase {

  private static final Logger LOG = LoggerFactory.getLogger(RunTrackingInterceptor.class);

  /** A lost database is noticed within this time. */
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

  /** A restore must work without the catalog, so an activity waits only this long for it. */
  private static final Duration RECORD_TIMEOUT = Duration.ofSeconds(2);

  /** The time that Temporal needs to store the end of a run. */
  private static final Duration END_DELAY = Duration.ofMillis(200);

  private static final int REMEMBERED_MAX = 10_000;

  private final OpenRunReconciler runs;
  private final Env env;
  private final PeriodicTask task;

  /** Ids of the runs that this worker has seen. Forgetting one only repeats a request. */
  private final Set<String> seen = ConcurrentHashMap.newKeySet();

  /** Plans that the catalog has not stored yet. */
  private final Map<RunKey, OpenRun.SavedPlan> unstored = new ConcurrentHashMap<>();

  /** Whether the catalog may lack an open run. */
  private final AtomicBoolean isBehind = new AtomicBoolean(true);

  RunTrackingInterceptor(OpenRunReconciler runs, Env env) {
    this.runs = runs;
    this.env = env;
    this.task = new PeriodicTask(env, "record the open runs", POLL_INTERVAL, this::pollAfterDelay);
  }

  /** Compares the catalog with Temporal regularly, and soon after a run has ended. */
  PeriodicTask start() {
    return task.startNow();
  }

  private void pollAfterDelay() throws BackstayException, IOException, InterruptedException {
    env.sleep(END_DELAY);
    poll();
  }

  void poll() throws BackstayException, IOException, InterruptedException {
    try {
      // First, so that a restarted run does not meet the reservations of its lost children.
      runs.releaseOrphans();
      runs.reconcile();
      for (RunKey run : List.copyOf(unstored.keySet())) record(run);
      if (isBehind.getAndSet(false)) runs.recordAll();
    } catch (BackstayException | IOException | RuntimeException e) {
      isBehind.set(true);
      throw e;
    }
  }

  private void record(RunKey run) throws InterruptedException {
    try {
      Optional<OpenRun.SavedPlan> plan = Optional.ofNullable(unstored.get(run));
      runs.record(run, plan);
      if (plan.isPresent()) unstored.remove(run);
    } catch (BackstayException | IOException | RuntimeException e) {
      isBehind.set(true);
      LOG.debug("could not record {}: {}", run.workflowId(), e.getMessage());
    }
  }

  private void recordSoon(RunKey run) {
    WakeSignal done = env.newSignal();
    env.startVirtualThread(
        "record " + run.workflowId(),
        () -> {
          try {
            record(run);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          } finally {
            done.signal();
          }
        });
    try {
      done.await(RECORD_TIMEOUT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public ActivityInboundCallsInterceptor interceptActivity(ActivityInboundCallsInterceptor next) {
    return new ActivityInboundCallsInterceptorBase(next) {
      private RunKey run;

      @Override
      public void init(ActivityExecutionContext context) {
        run = new RunKey(context.getInfo().getWorkflowId(), context.getInfo().getWorkflowRunId());
        super.init(context);
      }

      @Override
      public ActivityOutput execute(ActivityInput input) {
        if (seen.size() > REMEMBERED_MAX) seen.clear();
        if (seen.add(run.runId())) recordSoon(run);
        ActivityOutput output = super.execute(input);
        if (output.getResult() instanceof Plan.Persistent plan) {
          unstored.put(
              run,
              new OpenRun.SavedPlan(
                  plan.getClass().getName(), Cbor.jsonMapper().valueToTree(plan).toString()));
          recordSoon(run);
        }
        return output;
      }
    };
  }

  @Override
  public WorkflowInboundCallsInterceptor interceptWorkflow(WorkflowInboundCallsInterceptor next) {
    return new WorkflowInboundCallsInterceptorBase(next) {
      @Override
      public WorkflowOutput execute(WorkflowInput input) {
        boolean isChild = Workflow.getInfo().getParentWorkflowId().isPresent();
        try {
          return super.execute(input);
        } finally {
          // Only a hint, which the run does not depend on. A replay may give it again.
          if (!isChild) task.wake();
        }
      }
    };
  }
}
