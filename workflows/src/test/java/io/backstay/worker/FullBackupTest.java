package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.ProgressUpdate;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.model.Reservation;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The FullBackup run (rules K2 to K4, rule F5). */
class FullBackupTest {
  private static final FullBackupWorkflow.Input INPUT =
      new FullBackupWorkflow.Input("vol0", null, null);

  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  @Test
  void aBackupCreatesAPointAndLeavesNothingBehind() throws Exception {
    FullBackupWorkflow.Result result =
        group.expectResult(
            new FullBackupWorkflow.Input("vol0", "100MiB/s", "a0"),
            FullBackupWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(2);
    assertThat(result.bytesRead()).isEqualTo(4 << 20);
    assertThat(result.proof()).isEqualTo(Point.ConsistencyProof.UNCHANGED);
    assertThat(group.servers.points("vol0")).hasSize(3);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void theStatusNamesStepPlanServerAndOperation() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.status(started).operation() != null);
    assertThat(group.status(started))
        .isEqualTo(
            new RunStatus(
                OperationKind.FULL_BACKUP,
                "vol0",
                "sending vol0 from s0 to a0",
                "send 4.0 MiB of vol0 from s0 to a0",
                "s0",
                started.run().runId() + "/full-backup",
                null,
                null,
                null,
                null));
    group.servers.resumeOperations();
    group.expectResult(started, FullBackupWorkflow.Result.class);
  }

  /** Rule K4: the progress, what the run waits for, and since when. */
  @Test
  void theWebUiShowsWhatARunWaitsFor() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.status(started).operation() != null);
    String waiting = "since 2026-11-21T02:13:07Z: a0 cannot be reached";
    Instant later = Instant.parse("2100-01-01T00:00:00Z");
    group.sendProgress(started, new ProgressUpdate(later, 1, "1.0 MiB of 4.0 MiB", waiting));
    group.until(() -> group.details(started).contains("**Waiting** " + waiting));
    assertThat(group.details(started))
        .contains("**Now:** sending vol0 from s0 to a0", "**Progress:** 1.0 MiB of 4.0 MiB");
  }

  /** Rule F3: the failure names the existing volumes, and the run reserved nothing. */
  @Test
  void anUnknownVolumeIsRefusedWithTheKnownNames() throws Exception {
    ErrorInfo error = group.expectError(new FullBackupWorkflow.Input("vol7", null, null));
    assertThat(error.code()).isEqualTo(ErrorCode.UNKNOWN_VOLUME);
    assertThat(error.found()).isEqualTo("volumes vol0");
    assertThat(group.servers.journal()).doesNotContain("c0 ReserveVolume");
  }

  @Test
  void anArchiveThatDoesNotBelongToTheVolumeIsRefused() throws Exception {
    ErrorInfo error = group.expectError(new FullBackupWorkflow.Input("vol0", null, "a7"));
    assertThat(error.code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(error.found()).isEqualTo("a0");
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule K4: a server's refusal ends the run with the same code, and the volume is released. */
  @ParameterizedTest
  @EnumSource(
      value = ErrorCode.class,
      names = {
        "SOURCE_CHANGED",
        "SOURCE_TOO_SMALL",
        "WRONG_STATE",
        "INPUT_MISMATCH",
        "WRONG_GROUP"
      })
  void anErrorFromTheStorageEndsTheRun(ErrorCode code) throws Exception {
    ErrorInfo given = new ErrorInfo(code, "no", "back up", "a change", "look");
    group.servers.refuse((server, command) -> command instanceof Command.StartOperation, given);
    assertThat(group.expectError(INPUT)).isEqualTo(given);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /**
   * Rule K4: after a retryable refusal, the call is retried, and the reason is visible in the
   * meantime.
   */
  @Test
  void aRetryableErrorIsRetried() throws Exception {
    group.servers.refuse(
        (server, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.NO_SPACE, "a0 is full").next("make room"));
    StartResult started = group.startRun(INPUT);
    group.until(() -> !describe().waiting().isEmpty());
    RunDescription.RetryingActivity retryingActivity = describe().waiting().getFirst();
    assertThat(retryingActivity.activity()).isEqualTo("ExecuteOperation");
    assertThat(retryingActivity.cause()).isEqualTo("a0 is full; next: make room");
    group.servers.clearCallHooks();
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  @Test
  void aRunWaitsForAnUnreachableStorage() throws Exception {
    group.servers.stop("s0");
    StartResult started = group.startRun(INPUT);
    group.until(() -> !describe().waiting().isEmpty());
    assertThat(describe().waiting().getFirst().toString())
        .startsWith("ExecuteOperation since 2026-11-21T08:00:0") // by the watcher's clock
        .contains("s0 at h:9: connection refused");
    assertThat(describe().waiting().getFirst().unreachableServer())
        .hasValueSatisfying(server -> assertThat(server.server()).isEqualTo("s0"));
    group.servers.restart("s0");
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  private RunDescription describe() {
    try {
      return group.runs.describe("full-backup/vol0");
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  /** Rule K3. */
  @Test
  void aParkedOperationIsRestarted() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.servers.operations("s0").size() == 1);
    group.servers.park();
    group.until(() -> group.servers.operations("s0").containsValue(State.RUNNING));
    group.servers.resumeOperations();
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  /** Rule K2: a run whose reservation was taken over ends as superseded and undoes nothing. */
  @Test
  void aSupersededRunUndoesNothing() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.servers.operations("s0").size() == 1);
    long epoch = group.servers.reservations().getFirst().epoch();
    group.servers.call(
        "c0",
        new Command.ReserveVolume(
            "vol0", OperationKind.FULL_BACKUP, "other", "run9", "hash", Optional.of(epoch)));
    group.servers.call(
        "s0",
        new Command.StartOperation(
            "run9/full-backup", "vol0", epoch + 1, new Work.FullBackup("a0", "h:3", 0)));
    RunOutcome.Failed failed = (RunOutcome.Failed) group.awaitOutcome(started);
    assertThat(failed.error().code()).isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(failed.exitCode()).isEqualTo(7);
    assertThat(group.servers.journal())
        .doesNotContain("s0 CancelOperation", "c0 ReleaseReservation");
    assertThat(group.servers.reservations().getFirst().workflowId()).isEqualTo("other");
    assertThat(group.servers.operations("s0")).containsEntry("run9/full-backup", State.RUNNING);
  }

  /** Rule K2: a conflict ends the run and names the holder of the volume, whatever its id is. */
  @Test
  void aHeldVolumeIsLeftToItsHolder() throws Exception {
    group.servers.pauseOperations();
    StartResult first = group.startRaw("FullBackup", "someone-elses-id", "{\"volume\":\"vol0\"}");
    group.until(() -> group.servers.operations("s0").size() == 1);
    StartResult second = group.startRaw("FullBackup", "another", "{\"volume\":\"vol0\"}");
    RunOutcome.Failed failed = (RunOutcome.Failed) group.awaitOutcome(second);
    assertThat(failed.error().code()).isEqualTo(ErrorCode.ALREADY_RUNNING);
    assertThat(failed.holder().map(Reservation::workflowId)).contains("someone-elses-id");
    group.servers.resumeOperations();
    assertThat(group.expectResult(first, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  /**
   * Rule K2: a holder counts as open if the latest run is open and has the holder's original run
   * id.
   */
  @Test
  void aHolderWhoseRunHasFinishedIsSuperseded() throws Exception {
    group.servers.addReservation(
        new Reservation(
            "vol0",
            OperationKind.FULL_BACKUP,
            "full-backup/vol0",
            "run-of-old",
            "hash",
            7,
            Instant.EPOCH));
    assertThat(group.expectResult(INPUT, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule K4: there is no deadline, but an alarm after 15 minutes without progress. */
  @Test
  void aFifteenMinuteStallRaisesAnAlarmThatClearsOnProgress() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.servers.operations("s0").size() == 1);
    group.time.advance(Duration.ofMinutes(16));
    group.until(() -> group.status(started).alarm() != null);
    assertThat(group.status(started).alarm())
        .startsWith("full-backup of vol0 on s0 has made no progress since 2026-11-21T08:00:");
    assertThat(
            group
                .metrics
                .get("backstay.operation.stalls")
                .tags("volume", "vol0", "operation", "full-backup", "server", "s0")
                .counter()
                .count())
        .isEqualTo(1);
    group.servers.resumeOperations();
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
    assertThat(group.history("full-backup/vol0").split("\"signalName\": \"alarm\"", -1))
        .as("raised once and taken back once")
        .hasSize(3);
  }

  @Test
  void theWaitForAnUnreachableCatalogCountsFromTheFirstRequest() throws Exception {
    group.servers.stop("c0");
    StartResult started = group.startRun(INPUT);
    group.until(() -> !describe().waiting().isEmpty());
    RunDescription.RetryingActivity retryingActivity = describe().waiting().getFirst();
    assertThat(retryingActivity.activity()).isEqualTo("Reserve");
    assertThat(retryingActivity.since()).isBetween(describe().row().started(), Instant.now());
    group.servers.restart("c0");
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  @Test
  void theStorageHandlesTheWaitForAnUnreachableArchive() throws Exception {
    group.servers.stop("a0");
    StartResult started = group.startRun(INPUT);
    group.until(() -> group.servers.operations("s0").size() == 1);
    assertThat(describe().waiting()).isEmpty();
    group.servers.restart("a0");
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(2);
  }

  @Test
  void theRunIsFoundByVolumeAndServer() throws Exception {
    group.expectResult(INPUT, FullBackupWorkflow.Result.class);
    assertThat(group.history("full-backup/vol0"))
        .contains(
            "EVENT_TYPE_UPSERT_WORKFLOW_SEARCH_ATTRIBUTES", "BackstayVolume", "BackstayServer");
    assertThat(describe().row().volume()).contains("vol0");
  }
}
