package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.RestoreInPlaceRequest;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.temporal.client.WorkflowStub;
import io.temporal.client.WorkflowUpdateException;
import io.temporal.common.WorkflowExecutionHistory;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A recovery does what each finding requires, and nothing else (rule P6, rule P9). */
class RecoverRunsIT {
  private final TestGroup group = TestGroup.start();
  private final RecoveryApprovalClient recoveries = new RecoveryApprovalClient(group.runs);

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private RecoverWorkflow.Result recover(String volume) throws Exception {
    return group.expectResult(
        group.runs.start(new RecoverWorkflow.Input(volume, "0s")), RecoverWorkflow.Result.class);
  }

  @Test
  void nothingIsDoneIfNothingIsWrong() throws Exception {
    int before = group.servers.points("log0").size();
    RecoverWorkflow.Result result = recover("log0");
    assertThat(result.steps()).isEmpty();
    assertThat(result.gid()).isNull();
    assertThat(group.servers.points("log0")).hasSize(before);
  }

  @Test
  void aHashBackupRestoresProtectionAfterALogOverflow() throws Exception {
    group.servers.discardLog("log0", 7, Instant.now());
    RecoverWorkflow.Result result = recover("log0");
    assertThat(result.steps())
        .singleElement()
        .asString()
        .startsWith("hash backup of log0, because s0 discarded");
    assertThat(result.gid()).isNotNull();
  }

  /** For example the hash backup that follows an in-place restore. */
  @Test
  void aGapThatAnotherRunHasJustClosedIsNotAFailure() throws Exception {
    group.servers.discardLog("log0", 7, Instant.now());
    group.servers.refuse(
        (_, command) -> {
          boolean isBackup =
              command instanceof Command.StartOperation start
                  && start.work() instanceof Work.Backup;
          if (isBackup) group.servers.beginSession("log0", 1, 0);
          return isBackup;
        },
        ErrorInfo.of(ErrorCode.LOG_INTACT, "the archive is not missing any part of the log"));
    assertThat(recover("log0").gid()).as("the proven point").isNotNull();
  }

  /** On a large volume, the hash backup after a restore is still running when the proof starts. */
  @Test
  void theProofIsRepeatedIfABackupWasStillClosingTheGap() throws Exception {
    group.servers.discardLog("log0", 7, Instant.now());
    AtomicInteger snapshots = new AtomicInteger();
    AtomicBoolean closed = new AtomicBoolean();
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.StartOperation start
              && start.work() instanceof Work.Snapshot) snapshots.incrementAndGet();
          if (command instanceof Command.ListPoints
              && snapshots.get() == 1
              && !closed.getAndSet(true)) group.servers.closeGap("log0");
        },
        (_, _, _) -> {});

    assertThat(recover("log0").gid()).isEqualTo(group.servers.points("log0").getLast().gid());
    assertThat(snapshots).hasValue(2);
  }

  @Test
  void anArchiveThatLostItsFilesGetsThemFromTheOther() throws Exception {
    group.servers.addArchive("a1");
    group.servers.protect(
        group.servers.recordAt("c0", "log0").orElseThrow().withAddedArchive("a1"));
    group.servers.stop("a0");
    assertThat(recover("log0").steps())
        .singleElement()
        .asString()
        .contains("a1")
        .contains("because a0 does not answer");
    assertThat(group.servers.recordAt("c0", "log0").orElseThrow().primary()).isEqualTo("a1");
  }

  /**
   * Nothing is lost until a person approves (rule P10), and nothing is lost if the person refuses.
   */
  @Test
  void aLostSourceIsRestoredOnlyWhenAnOperatorApproves() throws Exception {
    StartResult run = recoverLostSource();
    assertThat(group.servers.journal()).noneMatch(call -> call.contains("RestoreSource"));
    recoveries.reject(question());
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Failed.class);
  }

  private StartResult recoverLostSource() throws Exception {
    group.servers.loseSource("log0");
    StartResult run = group.runs.start(new RecoverWorkflow.Input("log0", "0s"));
    group.until(this::isAsking);
    return run;
  }

  private boolean isAsking() {
    return question() != null;
  }

  /** Null if the recovery asks nothing. */
  private RecoverWorkflow.ApprovalRequest question() {
    try {
      return recoveries.pendingRequest("log0").orElse(null);
    } catch (BackstayException | UnreachableException e) {
      throw new AssertionError(e);
    }
  }

  /** As if sent from Temporal's web UI or command line. */
  @Test
  void aMismatchedAnswerIsRefusedAndTheRecoveryKeepsWaiting() throws Exception {
    StartResult run = recoverLostSource();
    String id = question().id();
    assertThat(question().run()).isEqualTo("RestoreSource");
    WorkflowStub stub = group.runs.stub(run.run());
    stub.signal("approve");
    assertRefused(stub, "an answer must be one JSON object", (Object) null);
    assertRefused(stub, "an answer must be one JSON object", Map.of("question", id));
    assertRefused(stub, "unknown field 'yes'", Map.of("question", id, "yes", true));
    assertRefused(stub, "not valid", "yes");
    assertRefused(
        stub,
        "not the recovery's pending question",
        new RecoverWorkflow.ApprovalResponse("another", true));
    assertThat(question().id()).isEqualTo(id);
    recoveries.reject(question());
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Failed.class);
  }

  private static void assertRefused(WorkflowStub run, String reason, Object... answer) {
    assertThatThrownBy(() -> run.update("respond", Void.class, answer))
        .isInstanceOf(WorkflowUpdateException.class)
        .cause()
        .hasMessageContaining(reason);
  }

  /** Regression test: the same damaged point was restored repeatedly. */
  @Test
  void anotherArchiveHealsADamagedPointBeforeTheRestoreIsRetried() throws Exception {
    group.servers.addArchive("a1");
    group.servers.protect(
        group.servers.recordAt("c0", "log0").orElseThrow().withAddedArchive("a1"));
    group.servers.approve(true);
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start
                && start.work() instanceof RestoreInPlaceRequest,
        ErrorInfo.of(ErrorCode.CORRUPT, "the image of gid 4 is damaged"));
    StartResult run = recoverLostSource();
    assertThat(group.servers.journal()).doesNotContain("a0 StartOperation");
    recoveries.approve(question());
    group.until(() -> group.servers.journal().contains("a0 StartOperation"));
    group.until(this::isAsking);
    recoveries.approve(question());
    assertThat(group.awaitOutcome(run))
        .as("it does not help")
        .isInstanceOf(RunOutcome.Failed.class);
  }

  /** Newer writes may have returned with the disk, and the approval did not cover them. */
  @Test
  void theServersAreAskedAgainAfterAnApproval() throws Exception {
    StartResult run = recoverLostSource();
    group.servers.findSource("log0");
    recoveries.approve(question());
    assertThat(group.expectResult(run, RecoverWorkflow.Result.class).steps()).isEmpty();
    assertThat(group.servers.journal()).noneMatch(call -> call.contains("s0 StartOperation"));
  }

  @Test
  void aRecoveryWithNoUsableCopySaysWhichServerIsNeeded() throws Exception {
    group.servers.stop("s0");
    RunOutcome outcome =
        group.awaitOutcome(group.runs.start(new RecoverWorkflow.Input("log0", "0s")));
    ErrorInfo error = ((RunOutcome.Failed) outcome).error();
    assertThat(error.found()).contains("s0 does not answer");
    assertThat(error.next()).contains("start s0");
  }

  /** Temporal terminates a run if its history is too long. */
  @Test
  void theHistoryStaysShortHoweverLongARecoveryWaits() throws Exception {
    group.servers.stop("s0");
    StartResult run = group.runs.start(new RecoverWorkflow.Input("log0", "1h"));
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Failed.class);
    assertThat(WorkflowExecutionHistory.fromJson(group.history("recover/log0")).getEvents())
        .hasSizeLessThan(200);
  }
}
