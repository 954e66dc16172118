package io.backstay.worker;

import static io.backstay.worker.Scenario.ADD_VOLUME;
import static io.backstay.worker.Scenario.FULL_BACKUP;

import io.backstay.activity.DqliteDirectories;
import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.core.RunStatus;
import io.backstay.workflow.recovery.PrivilegedRepairActivities;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An outcome. A history is kept for each workflow that can have this outcome.
 *
 * @param name the name of the history's file
 */
record ReplayCase(String name, List<Scenario> scenarios, Driver play) {
  @Override
  public String toString() {
    return name;
  }

  /** Runs the scenario to this outcome. */
  interface Driver {
    void run(TestGroup group, Scenario scenario) throws Exception;
  }

  private static final List<Scenario> LOGGED = List.of(Scenario.LOGGED_BACKUP);

  private static final List<Scenario> RAFT = List.of(Scenario.RECOVER_DQLITE);

  /** One run of each workflow, because the workflow's name is the file name. */
  private static final List<Scenario> EACH =
      Scenario.ALL.stream().filter(scenario -> !LOGGED.contains(scenario)).toList();

  /** The runs that start an operation at a server. */
  private static final List<Scenario> STARTING =
      EACH.stream().filter(scenario -> !scenario.equals(Scenario.MULTI_VOLUME_SNAPSHOT)).toList();

  static final List<ReplayCase> ALL =
      List.of(
          new ReplayCase("completed", EACH, ReplayCase::completed),
          new ReplayCase("refused", STARTING, ReplayCase::refused),
          new ReplayCase("cancelled", STARTING, ReplayCase::cancelled),
          new ReplayCase("logged-completed", LOGGED, ReplayCase::completed),
          new ReplayCase("logged-again", LOGGED, ReplayCase::again),
          new ReplayCase(
              "unknown-volume",
              List.of(
                  FULL_BACKUP,
                  Scenario.RESTORE,
                  Scenario.VERIFY,
                  Scenario.DELETE_VOLUME,
                  Scenario.DELETE_POINT,
                  Scenario.RESIZE,
                  Scenario.SET_VOLUME,
                  Scenario.SNAPSHOT,
                  Scenario.APPLY,
                  Scenario.MERGE),
              ReplayCase::unknownVolume),
          new ReplayCase("parked", List.of(FULL_BACKUP, Scenario.RESTORE), ReplayCase::parked),
          new ReplayCase(
              "superseded",
              List.of(
                  FULL_BACKUP,
                  ADD_VOLUME,
                  Scenario.DELETE_VOLUME,
                  Scenario.DELETE_POINT,
                  Scenario.RESIZE,
                  Scenario.SET_VOLUME,
                  Scenario.APPLY,
                  Scenario.MERGE),
              ReplayCase::superseded),
          new ReplayCase(
              "cancelled-waiting",
              List.of(Scenario.SNAPSHOT, Scenario.MULTI_VOLUME_SNAPSHOT, Scenario.LOGGED_BACKUP),
              ReplayCase::cancelledWaiting),
          new ReplayCase("not-awaited", List.of(Scenario.SNAPSHOT), ReplayCase::notAwaited),
          new ReplayCase("already-running", List.of(FULL_BACKUP), ReplayCase::alreadyRunning),
          new ReplayCase("undone", List.of(ADD_VOLUME), ReplayCase::undone),
          new ReplayCase("completed", List.of(Scenario.RECOVER_GROUP), ReplayCase::attended),
          new ReplayCase("completed", List.of(Scenario.REPAIR_DAMAGE), ReplayCase::healed),
          new ReplayCase("completed", RAFT, answered(true, ReplayCase::begun)),
          new ReplayCase("retried", RAFT, answered(true, ReplayCase::eachCallFailsOnce)),
          new ReplayCase("refused", RAFT, answered(false, ReplayCase::begun)),
          new ReplayCase("cancelled", RAFT, ReplayCase::cancelledUnanswered));

  private static void completed(TestGroup group, Scenario scenario) throws Exception {
    group.await(group.startRun(scenario.input()));
  }

  /** A command takes the operator's steps, and one volume needs a recovery. */
  private static void attended(TestGroup group, Scenario scenario) throws Exception {
    group.servers.discardLog("log0", 7, Instant.now());
    var log =
        new Problem.Subject(
            Optional.of("log0"),
            Optional.of("s0"),
            Optional.empty(),
            Optional.of(VolumeCopy.Kind.LOG));
    group.diagnoser =
        () ->
            List.of(
                new Problem(
                    Problem.Kind.LOG_OVERFLOW,
                    log,
                    "discarded",
                    Remedy.lossless(RemedyKind.HASH_BACKUP)));
    StartResult started = group.startRun(scenario.input());
    try (PrivilegedRepairTask task =
        group.runs.claimPrivilegedRepair(started.run()).orElseThrow()) {
      task.complete(
          new PrivilegedRepairActivities.RepairResult(List.of("backstay up"), false, List.of()));
    }
    group.await(started);
  }

  private static void healed(TestGroup group, Scenario scenario) throws Exception {
    group.servers.scrubFindsDamage("vol0", Instant.EPOCH);
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.StartOperation) group.servers.repairDamage("vol0");
        },
        (_, _, _) -> {});
    group.await(group.startRun(scenario.input()));
  }

  private interface Starter {
    StartResult start(TestGroup group, Scenario scenario) throws Exception;
  }

  private static StartResult begun(TestGroup group, Scenario scenario) throws Exception {
    return group.startRun(scenario.input());
  }

  /** A person approves or rejects the recovery of a dqlite cluster. */
  private static Driver answered(boolean approved, Starter starter) {
    return (group, scenario) -> {
      DqliteDirectories.create(Scenario.RAFT_NODES);
      StartResult started = starter.start(group, scenario);
      RecoverWorkflow.ApprovalRequest approvalRequest =
          group.awaitApprovalRequest(scenario.input().volume());
      RecoveryApprovalClient recoveries = new RecoveryApprovalClient(group.runs);
      if (approved) recoveries.approve(approvalRequest);
      else recoveries.reject(approvalRequest);
      group.await(started);
    };
  }

  private static void cancelledUnanswered(TestGroup group, Scenario scenario) throws Exception {
    DqliteDirectories.create(Scenario.RAFT_NODES);
    StartResult started = group.startRun(scenario.input());
    group.awaitApprovalRequest(scenario.input().volume());
    group.cancel(scenario.input().workflowId());
    group.await(started);
  }

  /** Each kind of call. */
  private static StartResult eachCallFailsOnce(TestGroup group, Scenario scenario)
      throws Exception {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    group.servers.setCallHooks(
        (_, server, command) -> {
          if (failed.add(server + command.getClass())) {
            throw new UnreachableException(server + ": connection refused", null);
          }
        },
        (_, _, _) -> {});
    return group.startRun(scenario.input());
  }

  private static void refused(TestGroup group, Scenario scenario) throws Exception {
    group.servers.refuse(
        (_, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "the volume is in another state"));
    group.await(group.startRun(scenario.input()));
  }

  private static void cancelled(TestGroup group, Scenario scenario) throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(scenario.input());
    // The test server loses a cancellation while a child starts: see RealTemporalIT.
    group.until(() ->
        isInProgress(group.status(started))
            && group.servers.journal().stream().anyMatch(call -> call.endsWith(" StartOperation")));
    group.cancel(scenario.input().workflowId());
    // Temporal's test server hangs if an activity completes while the workflow is cancelling it
    // (temporalio/sdk-java issue 2391), so keep the operations paused until that is over.
    group.until(() -> group.hasSeenCancel(scenario.input().workflowId()));
    group.servers.resumeOperations();
    group.await(started);
  }

  /** An operation of the run or of its children. */
  private static boolean isInProgress(RunStatus status) {
    return status.operation() != null
        || status.child() != null
        || status.step().startsWith("running ");
  }

  /** The log is deleted before the archive has it. */
  private static void again(TestGroup group, Scenario scenario) throws Exception {
    AtomicInteger passes = new AtomicInteger();
    group.servers.setCallHooks(
        (_, server, command) -> {
          if (server.equals("s0") && command instanceof Command.StartOperation)
            group.servers.beginSession("log0", passes.incrementAndGet(), 4);
          if (command instanceof Command.ListPoints && passes.get() == 1)
            group.servers.loseLog("log0", Instant.EPOCH);
        },
        (_, _, _) -> {});
    group.await(group.startRun(scenario.input()));
  }

  private static void unknownVolume(TestGroup group, Scenario scenario) throws Exception {
    group.servers.forget(scenario.input().volume());
    group.await(group.startRun(scenario.input()));
  }

  private static void parked(TestGroup group, Scenario scenario) throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(scenario.input());
    group.until(() -> group.status(started).operation() != null);
    group.time.advance(Duration.ofMinutes(31));
    group.until(() -> group.status(started).alarm() != null);
    group.servers.park();
    group.servers.resumeOperations();
    group.await(started);
  }

  private static void superseded(TestGroup group, Scenario scenario) throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(scenario.input());
    group.until(() -> group.status(started).operation() != null);
    String volume = scenario.input().volume();
    long epoch = group.servers.reservations().getFirst().epoch();
    group.servers.call(
        "c0",
        new Command.ReserveVolume(
            volume, OperationKind.FULL_BACKUP, "other", "run9", "hash", Optional.of(epoch)));
    String server = group.status(started).server();
    group.servers.refuse(
        (name, command) -> name.equals(server) && command instanceof Command.WatchOperation,
        ErrorInfo.of(ErrorCode.FENCED, "epoch %d is below %d".formatted(epoch, epoch + 1)));
    group.await(started);
  }

  private static void alreadyRunning(TestGroup group, Scenario scenario) throws Exception {
    group.servers.pauseOperations();
    group.startRaw("FullBackup", "other", "{\"volume\":\"vol0\",\"rateLimit\":\"1MiB/s\"}");
    group.until(() -> !group.servers.reservations().isEmpty());
    group.await(group.startRun(scenario.input()));
  }

  private static void undone(TestGroup group, Scenario scenario) throws Exception {
    group.servers.refuse(
        (server, command) ->
            server.equals("a0")
                && command instanceof Command.StartOperation start
                && start.work() instanceof Work.AddVolume,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "another vol1 is here"));
    group.await(group.startRun(scenario.input()));
  }

  /** The servers have finished, but no archive has the point yet. */
  private static void cancelledWaiting(TestGroup group, Scenario scenario) throws Exception {
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.ListPoints) group.servers.pauseOperations();
        },
        (_, _, _) -> {});
    StartResult started = group.startRun(scenario.input());
    group.until(() -> group.status(started).step().startsWith("waiting until a0 can restore"));
    group.cancel(scenario.input().workflowId());
    group.await(started);
  }

  private static void notAwaited(TestGroup group, Scenario scenario) throws Exception {
    group.await(
        group.startRaw(
            "Snapshot", scenario.input().workflowId(), "{\"volume\":\"log0\",\"await\":false}"));
  }
}
