package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.diagnosis.Problem;
import io.backstay.diagnosis.Remedy;
import io.backstay.diagnosis.RemedyKind;
import io.backstay.diagnosis.RemedyStep;
import io.backstay.diagnosis.VolumeCopy;
import io.backstay.planning.GroupRecoveryPlanner;
import io.backstay.wire.Cbor;
import io.backstay.workflow.recovery.PrivilegedRepairActivities.RepairResult;
import io.backstay.workflow.recovery.RecoverGroupWorkflow;
import io.backstay.workflow.recovery.RecoverGroupWorkflow.Result;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * The diagnosis of the group is scripted. Each volume's own recovery examines the in-memory
 * servers.
 */
class RecoverGroupRunsIT {
  private static final RecoverGroupWorkflow.Input ALL = new RecoverGroupWorkflow.Input(null, "1h");

  private final TestGroup group = TestGroup.start();
  private final List<Problem> problems = new CopyOnWriteArrayList<>();

  @BeforeEach
  void diagnose() {
    group.diagnoser = () -> List.copyOf(problems);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private void overflow(String volume) {
    group.servers.protectLogged(volume, 4);
    group.servers.discardLog(volume, 7, Instant.now());
    var subject =
        new Problem.Subject(
            Optional.of(volume),
            Optional.of("s0"),
            Optional.empty(),
            Optional.of(VolumeCopy.Kind.LOG));
    problems.add(
        new Problem(
            Problem.Kind.LOG_OVERFLOW,
            subject,
            "the log was discarded",
            Remedy.lossless(RemedyKind.HASH_BACKUP).withDataLossWarning("some points")));
  }

  private static Problem down(String server) {
    return new Problem(
        Problem.Kind.ARCHIVE_UNREACHABLE,
        Problem.Subject.server(server),
        "connection refused",
        Remedy.manual("start it"));
  }

  /** Starts the run as the command does. */
  private StartResult attend(String... commands) throws Exception {
    StartResult run = group.runs.start(ALL);
    try (PrivilegedRepairTask task = group.runs.claimPrivilegedRepair(run.run()).orElseThrow()) {
      task.complete(new RepairResult(List.of(commands), false, List.of()));
    }
    return run;
  }

  @Test
  void theServersAreRepairedBeforeTheVolumes() throws Exception {
    overflow("log0");

    Result result = group.expectResult(attend("backstay up"), Result.class);

    assertThat(result.steps()).hasSize(2).first().isEqualTo("backstay up");
    assertThat(result.recovered()).containsExactly("log0");
    assertThat(result.gid()).isNotNull();
    assertThat(group.history("recover/log0")).contains("HashBackup");
  }

  @Test
  void severalVolumesAreRecoveredWithoutACommand() throws Exception {
    overflow("log0");
    overflow("log1");

    Result result =
        group.expectResult(group.startRaw("RecoverGroup", "from-the-ui", "{}"), Result.class);

    assertThat(result.recovered()).containsExactly("log0", "log1");
    for (String volume : result.recovered()) {
      var child =
          new StartResult(
              group.runs.requireLatestRun("recover/" + volume),
              StartResult.StartedOrAttached.ATTACHED,
              "");
      assertThat(result.lost())
          .contains(
              volume
                  + ": "
                  + group.expectResult(child, RecoverWorkflow.Result.class).lost().getFirst());
    }
    assertThat(group.servers.points("log1")).hasSizeGreaterThan(4);
  }

  @Test
  void aBatchInWhichOneVolumeFailsStillReportsWhatTheOthersLost() throws Exception {
    overflow("log0");

    StartResult run =
        group.startRaw(
            "ForEachVolume", "batch", "{\"volumes\": \"log0,missing\", \"run\": \"Recover\"}");

    assertThat(((RunOutcome.Failed) group.awaitOutcome(run)).error().found())
        .contains("missing: ", "have lost: log0: ");
  }

  @Test
  void aServerThatTheCommandCouldNotStartIsReportedWithoutWaiting() throws Exception {
    problems.add(down("a1"));

    assertThat(group.expectResult(attend(), Result.class).remaining())
        .containsExactly("a1: connection refused");
    assertThat(group.duration(ALL.workflowId()).toHours()).isZero();
  }

  @Test
  void withoutACommandTheRunWaitsForAServerAndThenRecoversItsVolumes() throws Exception {
    problems.add(down("a0"));
    AtomicInteger diagnoses = new AtomicInteger();
    group.diagnoser =
        () -> {
          if (diagnoses.incrementAndGet() == 5) {
            problems.clear();
            overflow("log0");
          }
          return List.copyOf(problems);
        };

    assertThat(group.expectResult(ALL, Result.class).recovered()).containsExactly("log0");
  }

  @Test
  void failedTransfersAreRetried() throws Exception {
    group.servers.protectLogged("log0", 4);
    var late =
        new Problem(
            Problem.Kind.LOG_LATE,
            Problem.Subject.volumeOnServer("log0", "s0"),
            "refused",
            Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick("log0")));
    group.diagnoser = () -> group.servers.journal().contains("s0 Kick") ? List.of() : List.of(late);

    assertThat(group.expectResult(attend(), Result.class).needsOperator()).isFalse();
  }

  @Test
  void aRetryThatNoServerAcceptedIsNotListedAsDone() throws Exception {
    problems.add(
        new Problem(
            Problem.Kind.LOG_LATE,
            Problem.Subject.volumeOnServer("log9", "s0"),
            "refused",
            Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick("log9"))));

    Result result = group.expectResult(attend(), Result.class);

    assertThat(result.steps()).isEmpty();
    assertThat(result.warnings()).singleElement().asString().contains("log9");
  }

  @Test
  void anUnreachablePoolDoesNotDelayTheVolumes() throws Exception {
    group.servers.addArchive("a9");
    group.servers.stop("a9");
    overflow("log0");
    problems.add(
        new Problem(
            Problem.Kind.POOL_REBUILDING,
            Problem.Subject.server("a9"),
            "a disk has failed",
            Remedy.lossless(RemedyKind.REBUILD, new RemedyStep.ExpeditePoolRepair("a9"))));

    Result result = group.expectResult(attend(), Result.class);

    assertThat(result.recovered()).containsExactly("log0");
    assertThat(result.warnings())
        .singleElement()
        .asString()
        .contains("could not rebuild the pool of a9", "connection refused");
  }

  @Test
  void thePlanForThousandsOfVolumesFitsIntoAPayload() throws Exception {
    for (int i = 0; i < 5000; i++)
      problems.add(
          new Problem(
              Problem.Kind.LOG_LATE,
              Problem.Subject.volumeOnServer("log" + i, "s0"),
              "x".repeat(300),
              Remedy.lossless(RemedyKind.RESEND, new RemedyStep.Kick("log" + i))));

    assertThat(Cbor.jsonMapper().writeValueAsBytes(GroupRecoveryPlanner.plan(problems)).length)
        .isLessThan(100_000);
  }

  @Test
  void theWebUiShowsWhichProcedureRunsAndWhy() throws Exception {
    overflow("log0");
    group.servers.pauseOperations();
    attend();
    group.until(() -> group.servers.journal().contains("s0 StartOperation"));

    assertThat(
            group.details(
                new StartResult(
                    group.runs.requireLatestRun("recover/log0"),
                    StartResult.StartedOrAttached.ATTACHED,
                    "")))
        .contains("**Procedure:** log overflow, because s0 discarded");
  }

  @Test
  void aRecoveryThatIsAlreadyRunningIsAwaited() throws Exception {
    overflow("log0");
    group.servers.pauseOperations();
    group.runs.start(new RecoverWorkflow.Input("log0", null));
    StartResult run = attend();
    group.until(() -> group.status(run).step().equals("waiting for recover/log0"));

    group.servers.resumeOperations();

    assertThat(group.expectResult(run, Result.class).recovered()).containsExactly("log0");
  }
}
