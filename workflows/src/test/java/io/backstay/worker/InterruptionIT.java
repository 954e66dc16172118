package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.MemoryServers.CallHook;
import io.backstay.fake.CaseSampler;
import io.backstay.model.BackstayException;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.temporal.testing.TestWorkflowEnvironment;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import org.junit.jupiter.api.Test;

/**
 * Interrupts every run at each call to a server, before and after the server acts, in every
 * possible way. The run ends like an undisturbed one, or as cancelled, and leaves no transient
 * state (rules K2 and K3, rule F5).
 */
class InterruptionIT {
  private static final int SAMPLE_SIZE = 30;

  /** Trials that once failed. */
  private static final Set<String> PINNED =
      Set.of(
          "drain-emptied-AFTER-67",
          "recover-emptied-AFTER-10",
          "undelete-loss-BEFORE-2",
          "undelete-loss-AFTER-2",
          "undelete-terminate-BEFORE-7",
          "undelete-terminate-AFTER-7");

  /** With more trials in parallel, Temporal's test server would miss its own deadlines. */
  private static final int AT_ONCE = 40;

  /** Before a call reaches its server, or after the server acted and before its reply arrives. */
  private enum CallPhase {
    BEFORE,
    AFTER
  }

  /** A group with a run that is interrupted at one call. */
  private static final class Attempt implements AutoCloseable {
    final Scenario scenario;
    final String name;
    final TestGroup group;

    Attempt(TestWorkflowEnvironment temporal, Scenario scenario, String name) {
      this.scenario = scenario;
      this.name = name;
      this.group = TestGroup.inNamespace(temporal, name);
    }

    void interruptAt(int call, CallPhase callPhase, CallHook what) {
      AtomicBoolean once = new AtomicBoolean();
      CallHook at =
          (number, server, command) -> {
            if (number == call && once.compareAndSet(false, true)) {
              what.onCall(number, server, command);
            }
          };
      CallHook nothing = (_, _, _) -> {};
      group.servers.setCallHooks(
          callPhase == CallPhase.BEFORE ? at : nothing,
          callPhase == CallPhase.AFTER ? at : nothing);
    }

    /** The latch opens when the worker is dead. */
    CountDownLatch killAt(int call, CallPhase callPhase, Supplier<TestGroup.TestWorker> worker) {
      CountDownLatch dead = new CountDownLatch(1);
      interruptAt(
          call,
          callPhase,
          (_, server, _) -> {
            try {
              worker.get().die();
            } finally {
              dead.countDown();
            }
            throw new UnreachableException("the worker died asking " + server, null);
          });
      return dead;
    }

    void awaitInterruption(CountDownLatch interrupted) throws InterruptedException {
      assertThat(interrupted.await(TestGroup.LONG_ENOUGH.toSeconds(), TimeUnit.SECONDS))
          .as("%s reaches its call; it made %s", name, group.servers.journal())
          .isTrue();
    }

    RunOutcome run() throws UnreachableException, BackstayException {
      return group.await(group.startRun(scenario.input()));
    }

    void assertDone(RunOutcome outcome) {
      assertThat(outcome).as(name).isInstanceOf(RunOutcome.Completed.class);
      assertDone();
    }

    void assertDone() {
      assertThat(scenario.done().test(group.servers)).as(name + " is done").isTrue();
      if (Scenario.WITH_CHILDREN.contains(scenario)) group.until(group.servers::isSteady);
      assertThat(group.servers.isSteady()).as(name + " is steady").isTrue();
    }

    /** The target of a restore is no longer empty, so the next restore uses another one. */
    RunOutcome again() throws UnreachableException, BackstayException {
      RunInput<?> input =
          scenario.input() instanceof RestoreWorkflow.Input restore
              ? new RestoreWorkflow.Input(
                  restore.volume(), null, null, null, null, "n0:/elsewhere", null, null, null, null)
              : scenario.input();
      return group.await(group.startRun(input));
    }

    void cancel() throws UnreachableException {
      try {
        group.cancel(scenario.input().workflowId());
      } catch (BackstayException e) {
        throw new AssertionError(e);
      }
    }

    void terminate() {
      group.terminate(scenario.input().workflowId());
    }

    void assertNothingWasCancelled() {
      assertThat(group.servers.journal())
          .as(name)
          .noneMatch(call -> call.endsWith(" CancelOperation"));
    }

    /** The next run did the work, or found nothing left to do. */
    void assertRepaired(RunOutcome next) {
      if (!(next instanceof RunOutcome.Failed failed)) {
        assertDone(next);
        return;
      }
      assertThat(scenario.done().test(group.servers)).as("%s: %s", name, failed).isTrue();
      assertThat(failed.error().code())
          .as(name)
          .isIn(ErrorCode.ALREADY_EXISTS, ErrorCode.UNKNOWN_VOLUME, ErrorCode.POINT_NOT_FOUND);
      assertThat(group.servers.reservations()).as(name).isEmpty();
    }

    @Override
    public void close() {
      group.close();
    }
  }

  /** The number of calls in an undisturbed run. */
  private static int callsOf(TestWorkflowEnvironment temporal, Scenario scenario) throws Exception {
    try (Attempt attempt = new Attempt(temporal, scenario, scenario + "-undisturbed")) {
      attempt.group.startWorker();
      attempt.assertDone(attempt.run());
      // Its hash backup outlives the run, so the count would depend on timing.
      if (scenario.equals(Scenario.RESTORE_SOURCE))
        attempt.group.await(
            new StartResult(
                new RunKey(new HashBackupWorkflow.Input("log0", null, null).workflowId(), ""),
                StartResult.StartedOrAttached.STARTED,
                ""));
      return attempt.group.servers.calls();
    }
  }

  /** The interruption of each attempt, and the expected result. */
  private interface Trial {
    void of(Attempt attempt, int call, CallPhase callPhase) throws Exception;
  }

  /** The step at which a run is interrupted. */
  private record InterruptionPoint(Scenario scenario, int call, CallPhase moment) {
    String name(String how) {
      return "%s-%s-%s-%d".formatted(scenario, how, moment, call);
    }
  }

  private static List<InterruptionPoint> places(List<Scenario> scenarios) throws Exception {
    List<InterruptionPoint> places = new ArrayList<>();
    try (TestWorkflowEnvironment temporal = TestGroup.newTemporal()) {
      for (Scenario scenario : scenarios) {
        int calls = callsOf(temporal, scenario);
        for (int call = 1; call <= calls; call++)
          for (CallPhase callPhase : CallPhase.values())
            places.add(new InterruptionPoint(scenario, call, callPhase));
      }
    }
    return places;
  }

  private static void tryEverywhere(List<Scenario> scenarios, String how, Trial trial)
      throws Exception {
    List<InterruptionPoint> chosen =
        CaseSampler.of(
            places(scenarios),
            SAMPLE_SIZE,
            interruptionPoint -> PINNED.contains(interruptionPoint.name(how)));
    List<Throwable> failures = new ArrayList<>();
    for (List<InterruptionPoint> some :
        chosen.stream().gather(Gatherers.windowFixed(AT_ONCE)).toList())
      failures.addAll(tryTogether(some, how, trial));
    assertThat(failures).as("of %d trials", chosen.size()).isEmpty();
  }

  /**
   * Runs trials in parallel, because they mostly wait, and returns their failures. They get a fresh
   * test server, because a server slows down with every timer that it has ever had.
   */
  private static List<Throwable> tryTogether(
      List<InterruptionPoint> places, String how, Trial trial) {
    List<Future<?>> tried = new ArrayList<>();
    try (TestWorkflowEnvironment temporal = TestGroup.newTemporal();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (InterruptionPoint interruptionPoint : places)
        tried.add(
            threads.submit(() -> {
              try (Attempt attempt =
                  new Attempt(temporal, interruptionPoint.scenario, interruptionPoint.name(how))) {
                trial.of(attempt, interruptionPoint.call, interruptionPoint.moment);
              }
              return null;
            }));
    }
    return tried.stream()
        .filter(future -> future.state() == Future.State.FAILED)
        .map(Future::exceptionNow)
        .toList();
  }

  /** Rule K3: the next worker attaches to running operations; nothing is done twice. */
  @Test
  void aWorkerCrashAtAnyStepChangesNothing() throws Exception {
    tryEverywhere(
        Scenario.ALL,
        "death",
        (attempt, call, callPhase) -> {
          TestGroup.TestWorker first = attempt.group.startWorker();
          CountDownLatch dead = attempt.killAt(call, callPhase, () -> first);
          StartResult started = attempt.group.startRun(attempt.scenario.input());
          attempt.awaitInterruption(dead);
          attempt.group.startWorker();
          attempt.assertDone(attempt.group.await(started));
          attempt.assertNothingWasCancelled();
        });
  }

  /** Rule C1: an empty Temporal gets the run from the catalog, and the run finds its own work. */
  @Test
  void losingTemporalsDatabaseAtAnyStepChangesNothing() throws Exception {
    tryEverywhere(
        Scenario.ALL,
        "emptied",
        (attempt, call, callPhase) -> {
          CompletableFuture<TestGroup.TestWorker> first = new CompletableFuture<>();
          CountDownLatch dead = attempt.killAt(call, callPhase, first::join);
          StartResult started = attempt.group.startRun(attempt.scenario.input());
          // As the command line does. Otherwise, a busy worker might record the run too late.
          attempt.group.runs.recordInCatalog(started.run(), attempt.group.servers.withoutHooks());
          first.complete(attempt.group.startRecordingWorker());
          attempt.awaitInterruption(dead);
          try (TestGroup next = attempt.group.inEmptyTemporal()) {
            assertContinues(attempt, started, next);
          }
        });
  }

  private static void assertContinues(Attempt attempt, StartResult lost, TestGroup next)
      throws Exception {
    String original = lost.run().runId();
    boolean hasChildren = Scenario.WITH_CHILDREN.contains(attempt.scenario);
    // Children begin anew: they stop the operations of the lost ones, whose holds expire.
    if (hasChildren) next.servers.expireHolds();
    // A run that destroys data ends in the catalog before it ends in Temporal (rule K11).
    boolean hasEnded = next.servers.endedRuns().contains(original);
    OpenRunReconciler open = next.openRuns();
    open.releaseOrphans();
    open.reconcile();
    // Real servers fetch changed volume records from the catalog, and a restarted drain relies on
    // that. The in-memory servers do not, so the test passes the records on.
    if (attempt.name.startsWith("drain"))
      List.of("log0", "vol0").forEach(next.servers::propagateRecord);
    next.startRecordingWorker();
    if (hasEnded) {
      assertThat(next.runs.findLatestEntry(lost.run().workflowId())).as(attempt.name).isEmpty();
      attempt.assertDone();
    } else {
      RunOutcome outcome = next.awaitRestarted(lost);
      open.reconcile();
      // A recovery waits for a restore point that is still on its way to the archive. The in-memory
      // servers do not report such a point, so the test delivers it.
      if (attempt.scenario.equals(Scenario.RECOVER)) next.servers.deliver("log0");
      attempt.assertDone(outcome);
    }
    if (!hasChildren) attempt.assertNothingWasCancelled();
    assertThat(next.servers.openRuns())
        .as(attempt.name)
        .noneMatch(run -> run.originalRunId().equals(original));
  }

  /** Rule K4: a call or its reply is lost. */
  @Test
  void aLostCallOrReplyAtAnyStepChangesNothing() throws Exception {
    tryEverywhere(
        Scenario.ALL,
        "loss",
        (attempt, call, callPhase) -> {
          attempt.group.startWorker();
          attempt.interruptAt(
              call,
              callPhase,
              (_, server, _) -> {
                throw new UnreachableException(server + ": connection reset", null);
              });
          attempt.assertDone(attempt.run());
          attempt.assertNothingWasCancelled();
        });
  }

  /**
   * Rule K3: after a cancellation at any step, the servers are consistent, and the next start
   * completes the work.
   */
  @Test
  void aCancelAtAnyStepLeavesASteadyGroup() throws Exception {
    Queue<RunOutcome> outcomes = new ConcurrentLinkedQueue<>();
    // The test server loses a cancellation while a child starts: see RealTemporalIT.
    List<Scenario> alone =
        Scenario.ALL.stream()
            .filter(scenario -> !Scenario.WITH_CHILDREN.contains(scenario))
            .toList();
    tryEverywhere(
        alone,
        "cancel",
        (attempt, call, callPhase) -> {
          attempt.group.startWorker();
          attempt.interruptAt(call, callPhase, (_, _, _) -> attempt.cancel());
          RunOutcome outcome = attempt.run();
          outcomes.add(outcome);
          assertThat(attempt.group.servers.isSteady()).as(attempt.name + " is steady").isTrue();
          if (outcome instanceof RunOutcome.Completed) {
            attempt.assertDone(outcome);
            return;
          }
          assertThat(outcome).as(attempt.name).isInstanceOf(RunOutcome.Cancelled.class);
          boolean done = attempt.scenario.done().test(attempt.group.servers);
          assertThat(done || attempt.scenario.undone().test(attempt.group.servers))
              .as(attempt.name + " is done or undone")
              .isTrue();
          attempt.assertRepaired(attempt.again());
        });
    assertThat(outcomes).hasAtLeastOneElementOfType(RunOutcome.Cancelled.class);
  }

  /** Rule K2: the next start supersedes anything left by a terminated run. */
  @Test
  void aTerminationAtAnyStepIsRepairedByTheNextStart() throws Exception {
    List<Scenario> reserving =
        Scenario.ALL.stream()
            .filter(scenario -> ConcurrencyRules.needsReservation(scenario.input().operationKind()))
            .filter(scenario -> !Scenario.WITH_CHILDREN.contains(scenario))
            .toList(); // the other reservations expire
    tryEverywhere(
        reserving,
        "terminate",
        (attempt, call, callPhase) -> {
          attempt.group.startWorker();
          CountDownLatch reached = new CountDownLatch(1);
          attempt.interruptAt(
              call,
              callPhase,
              (_, _, _) -> {
                attempt.terminate();
                reached.countDown();
              });
          StartResult started = attempt.group.startRun(attempt.scenario.input());
          attempt.awaitInterruption(reached);
          assertThat(attempt.group.await(started)).isInstanceOf(RunOutcome.Terminated.class);
          attempt.assertRepaired(attempt.again());
        });
  }
}
