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
import io.backstay.workflow.recovery.OperatorActivities;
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
record RecordedCase(String name, List<Scenario> scenarios, Play play) {
  @Override
  public String toString() {
    return name;
  }

  /** Runs the scenario to this outcome. */
  interface Play {
    void run(TestGroup group, Scenario scenario) throws Exception;
  }

  private static final List<Scenario> LOGGED = List.of(Scenario.LOGGED_BACKUP);

  private static final List<Scenario> RAFT = List.of(Scenario.RECOVER_DQLITE);

  /** One run of each workflow, because the workflow's name is the file name. */
  private static final List<Scenario> EACH =
      Scenario.ALL.stream().filter(scenario -> !LOGGED.contains(scenario)).toList();

  /** The runs that start an operation at a server. */
  private static final List<Scenario> STARTING =
      EACH.stream().filter(scenario -> !scenario.equals(Scenario.COMMON_SNAPSHOT)).toList();

  static final List<RecordedCase> ALL =
      List.of(
          new RecordedCase("completed", EACH, RecordedCase::completed),
          new RecordedCase("refused", STARTING, RecordedCase::refused),
          new RecordedCase("cancelled", STARTING, RecordedCase::cancelled),
          new RecordedCase("logged-completed", LOGGED, RecordedCase::completed),
          new RecordedCase("logged-again", LOGGED, RecordedCase::again),
          new RecordedCase(
              "unknown-volume",
              List.of(
                  FULL_BACKUP,
                  Scenario.RESTORE,
                  Scenario.VERIFY,
                  Scenario.CLEAR_VOLUME,
                  Scenario.DELETE_POINT,
                  Scenario.RESIZE,
                  Scenario.SET_VOLUME,
                  Scenario.SNAPSHOT,
                  Scenario.APPLY,
                  Scenario.MERGE),
              RecordedCase::unknownVolume),
          new RecordedCase("parked", List.of(FULL_BACKUP, Scenario.RESTORE), RecordedCase::parked),
          new RecordedCase(
              "superseded",
              List.of(
                  FULL_BACKUP,
                  ADD_VOLUME,
                  Scenario.CLEAR_VOLUME,
                  Scenario.DELETE_POINT,
                  Scenario.RESIZE,
                  Scenario.SET_VOLUME,
                  Scenario.APPLY,
                  Scenario.MERGE),
              RecordedCase::superseded),
          new RecordedCase(
              "cancelled-waiting",
              List.of(Scenario.SNAPSHOT, Scenario.COMMON_SNAPSHOT, Scenario.LOGGED_BACKUP),
              RecordedCase::cancelledWaiting),
          new RecordedCase("not-awaited", List.of(Scenario.SNAPSHOT), RecordedCase::notAwaited),
          new RecordedCase("already-running", List.of(FULL_BACKUP), RecordedCase::alreadyRunning),
          new RecordedCase("undone", List.of(ADD_VOLUME), RecordedCase::undone),
          new RecordedCase("completed", List.of(Scenario.RECOVER_GROUP), RecordedCase::attended),
          new RecordedCase("completed", List.of(Scenario.REPAIR_DAMAGE), RecordedCase::healed),
          new RecordedCase("completed", RAFT, answered(true, RecordedCase::begun)),
          new RecordedCase("retried", RAFT, answered(true, RecordedCase::eachCallFailsOnce)),
          new RecordedCase("refused", RAFT, answered(false, RecordedCase::begun)),
          new RecordedCase("cancelled", RAFT, RecordedCase::cancelledUnanswered));

  private static void completed(TestGroup group, Scenario scenario) throws Exception {
    group.await(group.begin(scenario.input()));
  }

  /** A command takes the operator's steps, and one volume needs a recovery. */
  private static void attended(TestGroup group, Scenario scenario) throws Exception {
    group.servers.giveUpLog("log0", 7, Instant.now());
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
    StartResult started = group.begin(scenario.input());
    try (OperatorActivityTask task = group.runs.claimOperatorTask(started.run()).orElseThrow()) {
      task.complete(new OperatorActivities.RepairResult(List.of("backstay up"), false, List.of()));
    }
    group.await(started);
  }

  private static void healed(TestGroup group, Scenario scenario) throws Exception {
    group.servers.scrubFindsDamage("vol0", Instant.EPOCH);
    group.servers.interrupt(
        (_, _, command) -> {
          if (command instanceof Command.StartOperation) group.servers.repairDamage("vol0");
        },
        (_, _, _) -> {});
    group.await(group.begin(scenario.input()));
  }

  private interface Beginning {
    StartResult of(TestGroup group, Scenario scenario) throws Exception;
  }

  private static StartResult begun(TestGroup group, Scenario scenario) throws Exception {
    return group.begin(scenario.input());
  }

  /** A person approves or rejects the recovery of a dqlite cluster. */
  private static Play answered(boolean approved, Beginning beginning) {
    return (group, scenario) -> {
      DqliteDirectories.in(Scenario.RAFT_NODES);
      StartResult started = beginning.of(group, scenario);
      RecoverWorkflow.ApprovalRequest approvalRequest = group.question(scenario.input().volume());
      RecoveryApprovalClient recoveries = new RecoveryApprovalClient(group.runs);
      if (approved) recoveries.approve(approvalRequest);
      else recoveries.reject(approvalRequest);
      group.await(started);
    };
  }

  private static void cancelledUnanswered(TestGroup group, Scenario scenario) throws Exception {
    DqliteDirectories.in(Scenario.RAFT_NODES);
    StartResult started = group.begin(scenario.input());
    group.question(scenario.input().volume());
    group.cancel(scenario.input().workflowId());
    group.await(started);
  }

  /** Each kind of call. */
  private static StartResult eachCallFailsOnce(TestGroup group, Scenario scenario)
      throws Exception {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    group.servers.interrupt(
        (_, server, command) -> {
          if (failed.add(server + command.getClass())) {
            throw new UnreachableException(server + ": connection refused", null);
          }
        },
        (_, _, _) -> {});
    return group.begin(scenario.input());
  }

  private static void refused(TestGroup group, Scenario scenario) throws Exception {
    group.servers.refuse(
        (_, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "the volume is in another state"));
    group.await(group.begin(scenario.input()));
  }

  private static void cancelled(TestGroup group, Scenario scenario) throws Exception {
    group.servers.holdStill();
    StartResult started = group.begin(scenario.input());
    // The test server loses a cancellation while a child starts: see RealTemporalIT.
    group.until(() ->
        isUnderWay(group.status(started))
            && group.servers.journal().stream().anyMatch(call -> call.endsWith(" StartOperation")));
    group.cancel(scenario.input().workflowId());
    group.servers.resume();
    group.await(started);
  }

  /** An operation of the run or of its children. */
  private static boolean isUnderWay(RunStatus status) {
    return status.operation() != null
        || status.child() != null
        || status.step().startsWith("running ");
  }

  /** The log is deleted before the archive has it. */
  private static void again(TestGroup group, Scenario scenario) throws Exception {
    AtomicInteger passes = new AtomicInteger();
    group.servers.interrupt(
        (_, server, command) -> {
          if (server.equals("s0") && command instanceof Command.StartOperation)
            group.servers.beginSession("log0", passes.incrementAndGet(), 4);
          if (command instanceof Command.ListPoints && passes.get() == 1)
            group.servers.loseLog("log0", Instant.EPOCH);
        },
        (_, _, _) -> {});
    group.await(group.begin(scenario.input()));
  }

  private static void unknownVolume(TestGroup group, Scenario scenario) throws Exception {
    group.servers.forget(scenario.input().volume());
    group.await(group.begin(scenario.input()));
  }

  private static void parked(TestGroup group, Scenario scenario) throws Exception {
    group.servers.holdStill();
    StartResult started = group.begin(scenario.input());
    group.until(() -> group.status(started).operation() != null);
    group.time.jump(Duration.ofMinutes(31));
    group.until(() -> group.status(started).alarm() != null);
    group.servers.park();
    group.servers.resume();
    group.await(started);
  }

  private static void superseded(TestGroup group, Scenario scenario) throws Exception {
    group.servers.holdStill();
    StartResult started = group.begin(scenario.input());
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
    group.servers.holdStill();
    group.startRaw("FullBackup", "other", "{\"volume\":\"vol0\",\"rateLimit\":\"1MiB/s\"}");
    group.until(() -> !group.servers.reservations().isEmpty());
    group.await(group.begin(scenario.input()));
  }

  private static void undone(TestGroup group, Scenario scenario) throws Exception {
    group.servers.refuse(
        (server, command) ->
            server.equals("a0")
                && command instanceof Command.StartOperation start
                && start.work() instanceof Work.AddVolume,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "another vol1 is here"));
    group.await(group.begin(scenario.input()));
  }

  /** The servers have finished, but no archive has the point yet. */
  private static void cancelledWaiting(TestGroup group, Scenario scenario) throws Exception {
    group.servers.interrupt(
        (_, _, command) -> {
          if (command instanceof Command.ListPoints) group.servers.holdStill();
        },
        (_, _, _) -> {});
    StartResult started = group.begin(scenario.input());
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
