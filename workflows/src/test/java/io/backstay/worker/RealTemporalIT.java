package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.Prerequisites;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport.State;
import io.backstay.model.StuckRun;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.recovery.RecoverWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.temporal.api.common.v1.WorkflowExecution;
import io.temporal.api.history.v1.HistoryEvent;
import io.temporal.api.workflowservice.v1.GetWorkflowExecutionHistoryRequest;
import io.temporal.serviceclient.WorkflowServiceStubs;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests what needs a real Temporal server: its command line, resets, namespaces and outages. */
class RealTemporalIT {
  private static final FullBackupWorkflow.Input INPUT =
      new FullBackupWorkflow.Input("vol0", null, null);
  private static final String RUN = "full-backup/vol0";
  private static final byte[] KEY = {1};

  @TempDir private static Path directory;
  private static TemporalProcess temporal;
  private static RealTemporalGroup shared;

  @BeforeAll
  static void start() throws Exception {
    Path binary = Prerequisites.requireTemporal();
    temporal = TemporalProcess.start(binary, directory);
    shared = RealTemporalGroup.start(temporal, "shared");
  }

  @AfterAll
  static void stop() throws Exception {
    if (shared != null) shared.close();
    if (temporal != null) temporal.close();
  }

  private static TemporalProcess.CommandResult temporal(String namespace, String... arguments)
      throws Exception {
    TemporalProcess.CommandResult result = temporal.command(namespace, arguments);
    assertThat(result.code()).as(result.text()).isZero();
    return result;
  }

  /** Starts a run with the temporal command line and waits for it to finish. */
  private static RunOutcome started(String type, String id, String... input) throws Exception {
    List<String> command = new ArrayList<>(List.of("workflow", "start", "--type", type));
    command.addAll(List.of("--task-queue", "backstay", "--workflow-id", id));
    command.addAll(List.of(input));
    temporal("shared", command.toArray(String[]::new));
    return shared.await(shared.runs.requireLatestRun(id));
  }

  @Test
  void theTemporalCommandLineStartsABackupAndReadsWhatItDid() throws Exception {
    RunOutcome outcome = started("FullBackup", "by-hand", "--input", "{\"volume\":\"vol0\"}");
    assertThat(((RunOutcome.Completed) outcome).resultAs(FullBackupWorkflow.Result.class).volume())
        .isEqualTo("vol0");
    assertThat(temporal("shared", "workflow", "describe", "-w", "by-hand").text())
        .contains("BackstayVolume", "\"bytesRead\":4194304", "COMPLETED");
    assertThat(temporal("shared", "workflow", "metadata", "-w", "by-hand").text())
        .contains("**Plan:** send 4.0 MiB of vol0 from s0 to a0", "sending vol0 from s0 to a0");
    assertThat(temporal("shared", "workflow", "list", "-q", "BackstayVolume='vol0'").text())
        .contains("by-hand");
    assertThat(temporal("shared", "workflow", "query", "-w", "by-hand", "--name", "status").text())
        .contains("\"step\":\"done\"");
  }

  /** Rule W11. */
  @Test
  void onlyOneRunStartsAfterAGivenRunEvenIfItHasAlreadyFinished() throws Exception {
    String id = "console/vol0/verify";
    var input = new VerifyRestoreWorkflow.Input("vol0", null);
    Optional<RunKey> first = shared.runs.startIfNoNewerRun(Optional.empty(), id, input, "ann");
    shared.await(first.orElseThrow());

    assertThat(shared.runs.startIfNoNewerRun(Optional.empty(), id, input, "bob")).isEmpty();
    assertThat(shared.runs.findLatestEntry(id).map(RunListEntry::run)).isEqualTo(first);
    shared.await(shared.runs.startIfNoNewerRun(first, id, input, "bob").orElseThrow());
  }

  /** Rule N10. */
  @Test
  void nothingStartsOnATemporalServerThatTheGroupHasLeft() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "leaving")) {
      group.runs.decommissionNamespace(group.servers);
      assertThatThrownBy(() -> group.runs.start(INPUT))
          .isInstanceOf(BackstayException.class)
          .hasMessageContaining("has moved to another Temporal server");
      group.runs.prepareNamespace();
      assertThat(group.await(group.runs.start(INPUT).run()))
          .isInstanceOf(RunOutcome.Completed.class);
    }
  }

  /** Rule N10. */
  @Test
  void aCheckSaysWhatATemporalServerLacks() {
    Path authority = Path.of("ca.crt");
    try (RealTemporalGroup _ = RealTemporalGroup.start(temporal, "checked");
        TemporalValidator check =
            new TemporalValidator(temporal.access(), "checked", "checked", authority);
        TemporalValidator other =
            new TemporalValidator(temporal.access(), "checked", "other", authority);
        TemporalValidator none =
            new TemporalValidator(temporal.access(), "none", "none", authority)) {
      assertThat(check.run()).hasSize(6).allMatch(TemporalValidator.Finding::isOk);
      assertThat(other.run().get(2).found()).contains("belongs to group checked");
      assertThat(none.run()).hasSize(3).last().matches(finding -> !finding.isOk());
    }
  }

  /** Rule N10. */
  @Test
  void theOperatorsOfATemporalServerCannotReadEncryptedPayloads() throws Exception {
    TemporalClientConfig access =
        temporal.access().withPayloadKey(new PayloadCipher(PayloadCipher.deriveSecret(KEY)));
    try (RealTemporalGroup group = RealTemporalGroup.start(access, "encrypted");
        RealTemporalGroup without = new RealTemporalGroup(temporal, "encrypted")) {
      RunKey done = group.runs.start(INPUT).run();
      assertThat(
              ((RunOutcome.Completed) group.await(done))
                  .resultAs(FullBackupWorkflow.Result.class)
                  .volume())
          .isEqualTo("vol0");
      assertThat(stored("encrypted", done)).contains("binary/encrypted").doesNotContain("vol0");
      assertThat(group.runs.describe(RUN).input().path("volume").asText()).isEqualTo("vol0");
      assertThat(group.runs.list(Optional.of("vol0"), TemporalRunClient.ListFilter.ALL, 5))
          .hasSize(1);

      RunKey many =
          group.runs.start(new ForEachVolumeWorkflow.Input("vol0,none", "Snapshot", null)).run();
      assertThat(((RunOutcome.Failed) group.await(many)).error().found())
          .contains("vol0: a plain volume has no log");
      assertThat(stored("encrypted", many)).doesNotContain("has no log");

      group.servers.protectLogged("log0", 4);
      group.servers.loseSource("log0");
      RunKey asking = group.runs.start(new RecoverWorkflow.Input("log0", "0s")).run();
      RecoveryApprovalClient recoveries = new RecoveryApprovalClient(group.runs);
      group.until(() -> question(recoveries).isPresent());
      assertThatThrownBy(() ->
              group
                  .runs
                  .stub(asking)
                  .update(
                      "respond", Void.class, new RecoverWorkflow.ApprovalResponse("another", true)))
          .cause()
          .hasMessageContaining("not the recovery's pending question");
      recoveries.reject(question(recoveries).orElseThrow());
      assertThat(group.await(asking)).isInstanceOf(RunOutcome.Failed.class);
      assertThat(stored("encrypted", asking)).doesNotContain("log0", "RestoreSource");

      assertThatThrownBy(() -> without.runs.start(INPUT))
          .isInstanceOf(BackstayException.class)
          .hasMessageContaining("belongs to another Backstay group");
    }
  }

  private static Optional<RecoverWorkflow.ApprovalRequest> question(
      RecoveryApprovalClient recoveries) {
    try {
      return recoveries.pendingRequest("log0");
    } catch (UnreachableException | BackstayException e) {
      throw new AssertionError(e);
    }
  }

  /** Everything that the server stores about a run, except the id and the search attributes. */
  private static String stored(String namespace, RunKey run) {
    WorkflowServiceStubs stubs =
        WorkflowServiceStubs.newServiceStubs(temporal.access().stubOptions().build());
    try {
      return stubs
          .blockingStub()
          .getWorkflowExecutionHistory(
              GetWorkflowExecutionHistoryRequest.newBuilder()
                  .setNamespace(namespace)
                  .setExecution(
                      WorkflowExecution.newBuilder()
                          .setWorkflowId(run.workflowId())
                          .setRunId(run.runId()))
                  .build())
          .getHistory()
          .getEventsList()
          .stream()
          .filter(event -> !event.hasUpsertWorkflowSearchAttributesEventAttributes())
          .map(HistoryEvent::toString)
          .collect(Collectors.joining())
          .replace(run.workflowId(), "");
    } finally {
      stubs.shutdownNow();
    }
  }

  /**
   * Rule K3: the server remembers the refusal, but does not use it to answer the repeated request.
   */
  @Test
  void aFailedRunThatIsResetAfterItsCauseWasRemovedCompletes() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "repeated")) {
      group.servers.pauseOperations();
      StartResult first = group.runs.start(INPUT);
      group.until(() -> group.servers.operations("s0").size() == 1);
      group.servers.refuseOperations(ErrorInfo.of(ErrorCode.SOURCE_TOO_SMALL, "the disk is gone"));
      assertThat(group.await(first.run())).isInstanceOf(RunOutcome.Failed.class);
      group.servers.resumeOperations();
      temporal(
          "repeated",
          "workflow",
          "reset",
          "-w",
          RUN,
          "--type",
          "FirstWorkflowTask",
          "--reason",
          "the disk is back");
      assertThat(group.await(group.runs.requireLatestRun(RUN)))
          .isInstanceOf(RunOutcome.Completed.class);
      assertThat(group.servers.points("vol0")).hasSize(3);
    }
  }

  /** Otherwise two groups would execute each other's runs (rule F6). */
  @Test
  void aNamespaceBelongsToOneGroup() throws Exception {
    try (RealTemporalGroup owner = RealTemporalGroup.start(temporal, "owned");
        RealTemporalGroup other = new RealTemporalGroup(temporal, "owned", "g2")) {
      other.startWorker();
      other.until(
          () -> other.worker().notPollingReason().orElse("").contains("belongs to another"));
      assertThatThrownBy(() -> other.runs.start(INPUT))
          .isInstanceOfSatisfying(
              BackstayException.class,
              e -> assertThat(e.error().code()).isEqualTo(ErrorCode.WRONG_GROUP));
      assertThat(owner.await(owner.runs.start(INPUT).run()))
          .isInstanceOf(RunOutcome.Completed.class);
      assertThat(other.servers.journal()).isEmpty();
    }
  }

  /** Temporal terminates a run whose summary exceeds its limit. */
  @Test
  void aRunWithManyNamesFailsWithOurOwnMessage() throws Exception {
    String names = "none-" + "of-these-volumes-exists,".repeat(200);
    RunOutcome.Failed failed =
        (RunOutcome.Failed)
            started(
                "ForEachVolume",
                "many",
                "--input",
                "{\"volumes\":\"vol0,%s\",\"run\":\"Snapshot\"}".formatted(names));
    assertThat(failed.error().found()).contains("vol0: a plain volume has no log");
  }

  /** Temporal's test server loses a cancellation while a child workflow starts (rule S1). */
  @ParameterizedTest
  @CsvSource({"child-runs, 1", "child-starts, 0"})
  void cancellingAMultiVolumeRunStopsItsChildren(String namespace, int operations)
      throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, namespace)) {
      group.servers.pauseOperations();
      RunKey run =
          group.runs.start(new ForEachVolumeWorkflow.Input("vol*", "FullBackup", null)).run();
      group.until(() -> group.servers.operations("s0").size() >= operations);
      temporal(namespace, "workflow", "cancel", "-w", run.workflowId());
      assertThat(group.await(run)).isInstanceOf(RunOutcome.Cancelled.class);
      assertThat(group.servers.operations("s0").values()).doesNotContain(State.RUNNING);
      assertThat(group.servers.isSteady()).isTrue();
      group.servers.resumeOperations();
      assertThat(group.await(group.runs.start(INPUT).run()))
          .isInstanceOf(RunOutcome.Completed.class);
    }
  }

  @Test
  void aCancelledDrainEndsOnlyAfterItsChildrenHaveStopped() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "drain")) {
      group.servers.protectLogged("log0", 4);
      group.servers.addArchive("a1");
      group.servers.pauseOperations();
      RunKey run = group.runs.start(Scenario.DRAIN.input()).run();
      group.until(() ->
          group.servers.journal().stream().anyMatch(call -> call.endsWith(" StartOperation")));
      temporal("drain", "workflow", "cancel", "-w", run.workflowId());

      assertThat(group.await(run)).isInstanceOf(RunOutcome.Cancelled.class);
      String history = temporal("drain", "workflow", "show", "-w", run.workflowId()).text();
      assertThat(history.lines().filter(line -> line.contains("ChildWorkflowExecutionCanceled")))
          .as(history)
          .hasSize(2);
      assertThat(group.servers.isSteady()).isTrue();
    }
  }

  /** The test server does not tell a parent that its child was terminated. */
  @Test
  @Tag("kill")
  void aNewCopyOnAnArchiveThatIsLostTooYieldsToAnother() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "repair")) {
      List.of("a1", "a2", "a3").forEach(group.servers::addArchive);
      group.servers.protect(group.servers.recordAt("c0", "vol0").orElseThrow().withReplica("a1"));
      group.servers.stop("a1");
      group.servers.pauseOperations();
      var all = new NewCopiesWorkflow.Input(null, null);
      RunKey first = group.runs.start(all).run();
      group.until(() ->
          group
              .worker()
              .replicaRepairProgress()
              .filter(info -> !info.inFlight().isEmpty())
              .isPresent());

      group.servers.stop("a2");
      group.time.advance(NewCopyScheduler.STALLED_AFTER);

      assertThat(
              ((RunOutcome.Completed) group.await(first))
                  .resultAs(NewCopiesWorkflow.Result.class)
                  .failed())
          .containsOnlyKeys("vol0");
      group.servers.resumeOperations();
      group.await(group.runs.start(all).run());
      assertThat(group.servers.recordAt("c0", "vol0").orElseThrow().substitutes())
          .containsExactly("a2", "a3");
    }
  }

  @Test
  @Tag("kill")
  void aWorkerWaitsForTemporalToStart(@TempDir Path own) throws Exception {
    try (TemporalProcess mine = TemporalProcess.start(Prerequisites.requireTemporal(), own)) {
      mine.kill();
      try (RealTemporalGroup group = new RealTemporalGroup(mine, "early")) {
        group.startWorker();
        group.until(
            () -> group.worker().notPollingReason().orElse("").contains("Connection refused"));
        mine.start();
        group.until(() -> group.worker().notPollingReason().isEmpty());
        assertThat(group.await(group.runs.start(INPUT).run()))
            .isInstanceOf(RunOutcome.Completed.class);
      }
    }
  }

  /** As on a host with forty threads on two processors; the SDK's own limit is 5 s. */
  @Test
  @Tag("kill")
  void aSlowTemporalServerIsWaitedFor() throws Exception {
    try (TemporalRunClient late =
            TemporalRunClient.create(temporal.access(), "shared", "shared", Env.system());
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      temporal.signal("STOP");
      Future<StartResult> started;
      try {
        started = threads.submit(() -> late.start(INPUT));
        Thread.sleep(Duration.ofSeconds(7));
        assertThat(started.isDone()).isFalse();
      } finally {
        temporal.signal("CONT");
      }
      assertThat(shared.await(started.get().run())).isInstanceOf(RunOutcome.Completed.class);
    }
  }

  /** Rule F4. */
  @Test
  void theNamespaceKeepsHistoriesForThirtyDays() throws Exception {
    assertThat(temporal("shared", "operator", "namespace", "describe", "-n", "shared").text())
        .contains("720h0m0s");
    temporal("short", "operator", "namespace", "create", "-n", "short", "--retention", "24h");
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "short")) {
      assertThat(group.worker().hasSearchAttributes()).isTrue();
      assertThat(temporal("short", "operator", "namespace", "describe", "-n", "short").text())
          .contains("720h0m0s");
    }
  }

  /** Rule F3: an unregistered search attribute would make the run hang. */
  @Test
  void runsWorkWithoutSearchAttributes() throws Exception {
    temporal("full", "operator", "namespace", "create", "-n", "full");
    for (int i = 0; i < 10; i++) { // as many keywords as fit
      temporal(
          "full", "operator", "search-attribute", "create", "--name", "K" + i, "--type", "Keyword");
    }
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "full")) {
      assertThat(group.worker().hasSearchAttributes()).isFalse();
      assertThat(group.await(group.runs.start(INPUT).run()))
          .isInstanceOf(RunOutcome.Completed.class);
      assertThat(group.runs.list(Optional.of("vol0"), TemporalRunClient.ListFilter.ALL, 5))
          .hasSize(1);
    }
  }

  /** Rule F3, for a refused run that a schedule started. */
  @Test
  void aRunIsFoundByItsVolumeWhateverItsIdAndOutcome() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "refused")) {
      temporal(
          "refused",
          "workflow",
          "start",
          "--type",
          "FullBackup",
          "--task-queue",
          "backstay",
          "--workflow-id",
          "nightly",
          "--input",
          "{\"volume\":\"nobody\"}");
      group.until(() -> !ended(group, "nobody").isEmpty());
      assertThat(ended(group, "nobody").getFirst().run().workflowId()).isEqualTo("nightly");
    }
  }

  private static List<RunListEntry> ended(RealTemporalGroup group, String volume) {
    try {
      return group.runs.list(Optional.of(volume), TemporalRunClient.ListFilter.ALL, 10).stream()
          .filter(row -> row.state() == RunListEntry.State.FAILED)
          .toList();
    } catch (UnreachableException e) {
      throw new AssertionError(e);
    }
  }

  /** Rule F3. */
  @Test
  void aRunThatNobodyPollsIsFlagged() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "nobody")) {
      temporal(
          "nobody",
          "workflow",
          "start",
          "--type",
          "FullBackup",
          "--task-queue",
          "elsewhere",
          "--workflow-id",
          "lost",
          "--input",
          "{\"volume\":\"vol0\"}");
      group.until(() -> rows(group).size() == 1);
      assertThat(rows(group).getFirst().flags()).containsExactly(StuckRun.Cause.NO_POLLERS);
      assertThat(group.runs.describe("lost").row().flags())
          .containsExactly(StuckRun.Cause.NO_POLLERS);
    }
  }

  private static List<RunListEntry> rows(RealTemporalGroup group) {
    try {
      return group.runs.list(Optional.empty(), TemporalRunClient.ListFilter.OPEN, 10);
    } catch (UnreachableException e) {
      throw new AssertionError(e);
    }
  }

  /** Rule K4. */
  @Test
  void theTemporalCommandLineShowsWhatARunWaitsFor() throws Exception {
    try (RealTemporalGroup group = RealTemporalGroup.start(temporal, "waiting")) {
      group.servers.refuse(
          (server, _) -> server.equals("s0"), ErrorInfo.of(ErrorCode.NO_SPACE, "a0 is full"));
      group.runs.start(INPUT);
      group.until(() -> !waiting(group).isEmpty());
      assertThat(waiting(group).getFirst().cause()).isEqualTo("a0 is full");
      assertThat(temporal("waiting", "workflow", "describe", "-w", RUN).text())
          .contains("ExecuteOperation", "a0 is full");
    }
  }

  private static List<RunDescription.RetryingActivity> waiting(RealTemporalGroup group) {
    try {
      return group.runs.describe(RUN).waiting();
    } catch (UnreachableException | BackstayException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void theMetricsOfTheWorkerAreInItsRegistry() throws Exception {
    shared.await(shared.runs.start(INPUT).run());
    shared.until(() -> !shared.metrics.find("temporal_workflow_completed").counters().isEmpty());
  }
}
