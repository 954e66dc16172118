package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.fake.FreePorts;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.restore.RestoreWorkflow;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The functions that the command line uses. */
class TemporalRunClientIT {
  private static final FullBackupWorkflow.Input INPUT =
      new FullBackupWorkflow.Input("vol0", null, null);

  private final TestGroup group = TestGroup.start();
  private final TemporalRunClient runs = group.runs;

  @AfterEach
  void close() {
    group.close();
  }

  /** Rule K2: two simultaneous starts with the same input become one run. */
  @Test
  void aSecondStartWithAnEqualInputAttaches() throws Exception {
    group.servers.pauseOperations();
    StartResult first = runs.start(INPUT);
    StartResult second = runs.start(INPUT);
    assertThat(first.mode()).isEqualTo(StartResult.StartedOrAttached.STARTED);
    assertThat(second.mode()).isEqualTo(StartResult.StartedOrAttached.ATTACHED);
    assertThat(second.run()).isEqualTo(first.run());
    group.servers.resumeOperations();
    assertThat(group.awaitOutcome(first)).isEqualTo(group.awaitOutcome(second));
  }

  @Test
  void theGrantDoesNotMakeInputsDiffer() throws Exception {
    group.servers.pauseOperations();
    StartResult first = runs.start(restore("n0:/x", null));
    StartResult second = runs.start(restore("n0:/x", Scenario.GRANT));
    assertThat(second.run()).isEqualTo(first.run());
  }

  private static RestoreWorkflow.Input restore(String to, String grant) {
    return new RestoreWorkflow.Input("vol0", null, null, null, null, to, null, null, null, grant);
  }

  @Test
  void aSecondStartWithADifferentInputIsRefused() throws Exception {
    group.servers.pauseOperations();
    runs.start(INPUT);
    assertThatThrownBy(() -> runs.start(new FullBackupWorkflow.Input("vol0", "1MiB/s", null)))
        .asInstanceOf(type(BackstayException.class))
        .extracting(BackstayException::error)
        .satisfies(error -> {
          assertThat(error.code()).isEqualTo(ErrorCode.ALREADY_RUNNING);
          assertThat(error.code().exitCode()).isEqualTo(7);
          assertThat(error.found()).contains("{\"volume\":\"vol0\"}");
          assertThat(error.next()).contains("backstay run cancel full-backup/vol0");
        });
  }

  /** Rule K2: the holder may have any workflow id; an equal request waits for it. */
  @Test
  void awaitFollowsAHolderWithTheSameInput() throws Exception {
    group.servers.pauseOperations();
    StartResult theirs =
        group.startRaw("FullBackup", "by-the-temporal-cli", "{\"volume\":\"vol0\"}");
    group.until(() -> group.servers.operations("s0").size() == 1);
    StartResult ours = runs.start(INPUT);
    assertThat(runs.await(ours, Duration.ofSeconds(2))).isEmpty();
    group.servers.resumeOperations();
    RunOutcome outcome = group.awaitOutcome(ours);
    assertThat(outcome).isInstanceOf(RunOutcome.Completed.class);
    assertThat(outcome.run()).isEqualTo(theirs.run());
  }

  @Test
  void awaitDoesNotFollowAHolderWithADifferentInput() throws Exception {
    group.servers.pauseOperations();
    group.startRaw("FullBackup", "other", "{\"volume\":\"vol0\",\"rateLimit\":\"1MiB/s\"}");
    group.until(() -> group.servers.operations("s0").size() == 1);
    RunOutcome outcome = group.run(INPUT);
    assertThat(outcome.exitCode()).isEqualTo(7);
    assertThat(((RunOutcome.Failed) outcome).holder()).isPresent();
  }

  @Test
  void theOutcomeIsEmptyUntilTheRunFinishes() throws Exception {
    group.servers.pauseOperations();
    assertThat(runs.await(runs.start(INPUT), Duration.ofMillis(1))).isEmpty();
  }

  @Test
  void aCancelEndsTheRunAndIsIdempotent() throws Exception {
    group.servers.pauseOperations();
    StartResult started = runs.start(INPUT);
    group.until(() -> group.servers.operations("s0").size() == 1);
    group.cancel("full-backup/vol0");
    RunOutcome outcome = group.await(started);
    assertThat(outcome).isInstanceOf(RunOutcome.Cancelled.class);
    assertThat(outcome.exitCode()).isEqualTo(5);
    assertThat(group.servers.isSteady()).isTrue();
    runs.cancel(started.run(), "again");
  }

  @Test
  void anUnknownRunIsNotFound() {
    assertThatThrownBy(() -> runs.describe("full-backup/vol7"))
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_FOUND));
    assertThatThrownBy(() -> runs.requireLatestRun("full-backup/vol7"))
        .isInstanceOf(BackstayException.class);
    assertThatThrownBy(() -> runs.cancel(new RunKey("full-backup/vol7", ""), "x"))
        .isInstanceOf(BackstayException.class);
  }

  @Test
  void aDescriptionShowsInputStatusAndOutcomeButNoGrant() throws Exception {
    group.servers.pauseOperations();
    StartResult started = runs.start(restore("n0:/x", Scenario.GRANT));
    group.until(() -> group.status(started).operation() != null);
    RunDescription open = runs.describe("restore/vol0/n0:/x");
    assertThat(open.row().state()).isEqualTo(RunListEntry.State.RUNNING);
    assertThat(open.originalRunId()).isEqualTo(started.run().runId());
    assertThat(open.input().toString()).contains("n0:/x").doesNotContain("grant");
    assertThat(open.status()).isPresent();
    assertThat(open.outcome()).isEmpty();
    group.servers.resumeOperations();
    group.awaitOutcome(started);
    RunDescription over = runs.describe("restore/vol0/n0:/x");
    assertThat(over.row().state()).isEqualTo(RunListEntry.State.COMPLETED);
    assertThat(over.outcome()).containsInstanceOf(RunOutcome.Completed.class);
  }

  @Test
  void theRunsUnderOneIdAreListedAndEachCanBeDescribed() throws Exception {
    group.servers.protect("vol1", 0);
    RunKey first = group.awaitOutcome(runs.start(INPUT)).run();
    RunKey second = group.awaitOutcome(runs.start(INPUT)).run();
    group.awaitOutcome(runs.start(new FullBackupWorkflow.Input("vol1", null, null)));
    assertThat(runs.listByWorkflowId("full-backup/vol0", 10))
        .extracting(RunListEntry::run)
        .containsExactly(second, first);
    assertThat(runs.describe(first).row().run()).isEqualTo(first);
    assertThat(runs.listByWorkflowId("restore/vol0/it's \\ \"here\"", 10)).isEmpty();
  }

  @Test
  void runsAreListedByVolumeAndState() throws Exception {
    group.servers.protect("vol1", 0);
    group.awaitOutcome(runs.start(INPUT));
    group.servers.pauseOperations();
    runs.start(new FullBackupWorkflow.Input("vol1", null, null));
    assertThat(runs.list(Optional.empty(), TemporalRunClient.ListFilter.ALL, 10))
        .extracting(row -> row.run().workflowId() + " " + row.state())
        .containsExactlyInAnyOrder("full-backup/vol1 RUNNING", "full-backup/vol0 COMPLETED");
    assertThat(runs.list(Optional.of("vol1"), TemporalRunClient.ListFilter.OPEN, 10)).hasSize(1);
    assertThat(runs.list(Optional.of("vol0"), TemporalRunClient.ListFilter.OPEN, 10)).isEmpty();
    assertThat(runs.list(Optional.empty(), TemporalRunClient.ListFilter.ALL, 1)).hasSize(1);
  }

  @Test
  void anUnreachableTemporalIsReportedImmediately() throws Exception {
    int port = FreePorts.next();
    try (TemporalRunClient unreachable =
        TemporalRunClient.create(
            TemporalClientConfig.unauthenticated("127.0.0.1:" + port), "g", "g", Env.system())) {
      assertThatThrownBy(() -> unreachable.describe("full-backup/vol0"))
          .isInstanceOf(UnreachableException.class)
          .hasMessageContaining("Temporal at 127.0.0.1:" + port + ", namespace g")
          .hasMessageContaining("Connection refused");
      assertThatThrownBy(() -> unreachable.start(INPUT)).isInstanceOf(UnreachableException.class);
      assertThatThrownBy(
              () -> unreachable.list(Optional.empty(), TemporalRunClient.ListFilter.ALL, 9))
          .isInstanceOf(UnreachableException.class);
    }
  }
}
