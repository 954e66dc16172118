package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.OpenRun;
import io.backstay.model.OperationKind;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Reservation;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.RunInput;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.temporal.testing.TestWorkflowEnvironment;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Runs outlive Temporal's database, because the catalog lists them (rule C1). */
class OpenRunReconcilerIT {
  private static final FullBackupWorkflow.Input BACKUP =
      new FullBackupWorkflow.Input("vol0", null, null);

  private final TestWorkflowEnvironment temporal = TestGroup.newTemporal();
  private final TestGroup group = TestGroup.inNamespace(temporal, "first");
  private final TestGroup emptied = group.inEmptyTemporal();

  @AfterEach
  void close() {
    group.close();
    emptied.close();
    temporal.close();
  }

  /** Starts a run, and kills its worker while the run's operation is under way. */
  private StartResult lose(RunInput<?> input, String server) throws Exception {
    group.servers.pauseOperations();
    TestGroup.TestWorker worker = group.startRecordingWorker();
    StartResult started = group.startRun(input);
    group.until(
        () -> !group.servers.operations(server).isEmpty() && !group.servers.openRuns().isEmpty());
    if (input instanceof RestoreWorkflow.Input)
      group.until(() -> group.servers.openRuns().getFirst().plan().isPresent());
    worker.die();
    return started;
  }

  private StartResult listedWithoutWorker() throws Exception {
    StartResult started = group.startRun(BACKUP);
    group.runs.recordInCatalog(started.run(), group.servers);
    return started;
  }

  private void cancelInCatalog(StartResult started) throws Exception {
    group.servers.call(ServerRpc.CATALOG, new Command.CancelRun(started.run().workflowId()));
  }

  private static Reservation reservation(String volume, String workflowId, String runId) {
    return new Reservation(
        volume, OperationKind.FULL_BACKUP, workflowId, runId, "hash", 1, Instant.EPOCH);
  }

  @Test
  void aRestartedRestoreKeepsItsPointAlthoughANewerOneExists() throws Exception {
    StartResult lost = lose(Scenario.RESTORE.input(), "a0");
    long chosen = group.servers.points("vol0").getLast().gid();
    group.servers.protect("vol0", 1);
    assertThat(group.servers.points("vol0").getLast().gid()).isGreaterThan(chosen);

    emptied.openRuns().reconcile();
    emptied.startRecordingWorker();
    group.servers.resumeOperations();

    assertThat(emptied.awaitRestarted(lost))
        .isInstanceOfSatisfying(
            RunOutcome.Completed.class,
            done ->
                assertThat(done.resultAs(RestoreWorkflow.Result.class).gid()).isEqualTo(chosen));
    assertThat(group.servers.operations("a0")).hasSize(1);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aCancelledRunIsCleanedUpInsteadOfRestarted() throws Exception {
    StartResult lost = lose(BACKUP, "s0");
    assertThat(group.servers.reservations()).hasSize(1);
    cancelInCatalog(lost);

    emptied.openRuns().reconcile();

    assertThat(emptied.runs.findLatestEntry(BACKUP.workflowId())).isEmpty();
    assertThat(group.servers.operations("s0").values()).containsExactly(State.CANCELLED);
    assertThat(group.servers.reservations()).isEmpty();
    assertThat(group.servers.endedRuns()).containsExactly(lost.run().runId());
    assertThat(group.servers.openRuns()).isEmpty();
  }

  @Test
  void aCancellationInTheCatalogReachesTemporal() throws Exception {
    StartResult started = listedWithoutWorker();
    cancelInCatalog(started);

    group.openRuns().reconcile();

    assertThat(group.history(BACKUP.workflowId())).contains("CANCEL_REQUESTED");
  }

  @Test
  void aRunIsRestartedUnderItsOriginalIdEachTimeItIsLost() throws Exception {
    String original = listedWithoutWorker().run().runId();
    emptied.openRuns().reconcile();
    RunKey second = emptied.runs.findByOriginalRunId(BACKUP.workflowId(), original).orElseThrow();
    emptied.runs.recordInCatalog(second, group.servers);
    emptied.openRuns().reconcile();
    assertThat(emptied.runs.requireLatestRun(BACKUP.workflowId())).isEqualTo(second);

    try (TestGroup third = emptied.inEmptyTemporal()) {
      third.openRuns().reconcile();
      assertThat(third.runs.findByOriginalRunId(BACKUP.workflowId(), original)).isPresent();
    }
    assertThat(group.servers.openRuns()).extracting(OpenRun::originalRunId).containsOnly(original);
  }

  @Test
  void aRunThatHasEndedIsForgotten() throws Exception {
    StartResult started = listedWithoutWorker();
    group.openRuns().reconcile();
    assertThat(group.servers.openRuns()).hasSize(1);
    group.startRecordingWorker();
    assertThat(group.await(started)).isInstanceOf(RunOutcome.Completed.class);

    group.openRuns().reconcile();
    group.openRuns().record(started.run(), Optional.empty());

    assertThat(group.servers.openRuns()).isEmpty();
  }

  @Test
  void runsThatStartedWhileTheCatalogWasUnreachableAreRecordedLater() throws Exception {
    RunTrackingInterceptor keeper = new RunTrackingInterceptor(group.openRuns(), group.time);
    keeper.poll();
    group.servers.stop("c0");
    StartResult started = group.startRun(BACKUP);
    assertThatThrownBy(keeper::poll).isInstanceOf(UnreachableException.class);
    group.servers.restart("c0");

    keeper.poll();

    assertThat(group.servers.openRuns())
        .extracting(OpenRun::originalRunId)
        .containsExactly(started.run().runId());
  }

  @Test
  void onlyReservationsOfRunsThatNobodyKnowsAreReleased() throws Exception {
    StartResult listed = listedWithoutWorker();
    StartResult unlisted = emptied.startRun(new FullBackupWorkflow.Input("log0", null, null));
    Reservation ofListed = reservation("vol0", listed.run().workflowId(), listed.run().runId());
    Reservation ofUnlisted =
        reservation("log0", unlisted.run().workflowId(), unlisted.run().runId());
    group.servers.addReservation(ofListed);
    group.servers.addReservation(ofUnlisted);
    group.servers.addReservation(reservation("vol9", "full-backup/vol9", "a-lost-child"));

    emptied.openRuns().releaseOrphans();

    assertThat(group.servers.reservations()).containsExactly(ofListed, ofUnlisted);
  }

  @Test
  void aRunThatAwaitsItsRestartHoldsItsVolumeUnlessItIsCancelled() throws Exception {
    StartResult lost = listedWithoutWorker();
    var runLiveness = emptied.openRuns().liveness();
    assertThat(runLiveness.isOpen(BACKUP.workflowId(), lost.run().runId())).isTrue();
    assertThat(runLiveness.isOpen(BACKUP.workflowId(), "another-run")).isFalse();

    cancelInCatalog(lost);

    assertThat(runLiveness.isOpen(BACKUP.workflowId(), lost.run().runId())).isFalse();
  }
}
