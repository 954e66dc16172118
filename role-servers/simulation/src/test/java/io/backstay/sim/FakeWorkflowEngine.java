package io.backstay.sim;

import io.backstay.fake.MemoryNetwork;
import io.backstay.model.BackstayException;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.server.FixedGroupKeys;
import io.backstay.wire.Peer;
import io.backstay.wire.ServerRpc;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * A minimal durable workflow engine and its workers. The steps of a run are recorded. If a worker
 * dies or stops answering, another one resumes after the last recorded step. The old worker may
 * wake up later without knowing that it was replaced.
 */
public final class FakeWorkflowEngine {
  /** A worker without a heartbeat for this long counts as dead. */
  public static final Duration HEARTBEAT_TIMEOUT = Duration.ofSeconds(10);

  private final SimulatedGroup group;
  private final RandomGenerator random;
  private final List<StoredRun> runs = new ArrayList<>();
  private Worker worker;
  private int workers;
  private int runIds;

  /** A process that executes runs. */
  public record Worker(
      SimulatedProcess process, MemoryNetwork network, Env env, ServerRpc servers) {}

  public FakeWorkflowEngine(SimulatedGroup group) {
    this.group = group;
    this.random = group.scheduler().splitRandom();
    this.worker = newWorker();
  }

  private Worker newWorker() {
    String name = "w" + ++workers;
    SimulatedProcess process = new SimulatedProcess(name);
    Peer self = new Peer(FixedGroupKeys.GROUP, name, Role.WORKER);
    MemoryNetwork network = new MemoryNetwork(group.wire(), self);
    Env env = new SimulatedEnv(group.scheduler(), process, () -> 0);
    return new Worker(process, network, env, group.remoteClient(self, network, env));
  }

  public List<StoredRun> runs() {
    return runs;
  }

  /** Name of the worker that gets new runs. */
  public String worker() {
    return worker.process().name();
  }

  public StoredRun start(
      String workflowId, String volume, OperationKind kind, StoredRun.Script script) {
    StoredRun run =
        new StoredRun(workflowId, "r" + ++runIds, volume, kind, script, group.scheduler());
    runs.add(run);
    group.trace("run " + run + " begins");
    dispatch(run);
    return run;
  }

  private void dispatch(StoredRun run) {
    if (!run.isOpen()) return;
    Worker by = worker;
    long attempt = run.nextAttempt();
    RunAttempt runAttempt = new RunAttempt(group, this, run, attempt, by);
    by.env().startVirtualThread(run.runId() + "." + attempt, () -> execute(run, runAttempt));
  }

  private void execute(StoredRun run, RunAttempt runAttempt) {
    try {
      Object result = run.script().run(runAttempt);
      close(run, runAttempt, new SimulatedRunOutcome.Done(result));
    } catch (BackstayException e) {
      close(run, runAttempt, new SimulatedRunOutcome.Refused(e.error()));
    } catch (StoredRun.CancelledException e) {
      close(run, runAttempt, new SimulatedRunOutcome.Cancelled());
    } catch (RunAttempt.ReplacedException e) {
      group.trace(runAttempt + " of " + run + " finds that it was replaced");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void close(StoredRun run, RunAttempt runAttempt, SimulatedRunOutcome outcome) {
    if (!runAttempt.isCurrent()) return;
    run.close(outcome, group.scheduler().nanos());
    group.trace("run " + run + " ends: " + outcome);
  }

  /** Kills the worker. Another one resumes its runs after some time. */
  public void killWorker() {
    Worker dead = worker;
    worker = newWorker();
    group.trace("worker " + dead.process() + " dies, " + worker.process() + " follows");
    group.scheduler().kill(dead.process());
    dead.network().killProcess(random);
    reassign();
  }

  /** Pauses the worker for longer than the timeout. It resumes some time later. */
  public void pauseWorker(Duration pause) {
    Worker silent = worker;
    worker = newWorker();
    group.trace("worker %s is silent for %s".formatted(silent.process(), pause));
    group.scheduler().pause(silent.process(), pause.toNanos());
    reassign();
  }

  private void reassign() {
    for (StoredRun run : runs) {
      if (!run.isOpen()) continue;
      long wait = random.nextLong(HEARTBEAT_TIMEOUT.toNanos());
      long seen = run.attempt();
      group
          .scheduler()
          .scheduleAt(
              group.scheduler().nanos() + wait,
              () -> {
                if (run.attempt() == seen) dispatch(run);
              });
    }
  }

  public void cancel(StoredRun run) {
    group.trace("run " + run + " is asked to stop");
    run.cancel();
  }

  /** Terminates the run without notifying it. Its worker notices at its next heartbeat. */
  public void terminate(StoredRun run) {
    group.trace("run " + run + " is terminated");
    run.close(new SimulatedRunOutcome.Terminated(), group.scheduler().nanos());
  }

  /** Whether this operation's run has ended because it was cancelled. */
  public boolean isCancelled(String operation) {
    return runs.stream()
        .anyMatch(run ->
            operation.startsWith(run.runId() + "/")
                && run.outcome().orElse(null) instanceof SimulatedRunOutcome.Cancelled);
  }

  /** Whether the holder's run is open (rule K2). */
  public boolean isOpen(Reservation holder) {
    return runs.stream()
        .anyMatch(run ->
            run.isOpen()
                && run.workflowId().equals(holder.workflowId())
                && run.runId().equals(holder.originalRunId()));
  }
}
