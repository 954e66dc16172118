package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.replication.ReplicateWorkflow;
import io.backstay.workflow.retention.ApplyWorkflow;
import io.backstay.workflow.retention.MergeWorkflow;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * The Snapshot, Apply and Merge runs, which need a volume with a log (rules M1 and K5, rule F5).
 */
class LoggedRunsIT {
  private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 4);
  }

  @AfterEach
  void close() {
    group.close();
  }

  private List<Long> gids() {
    return group.servers.points("log0").stream().map(Point::gid).toList();
  }

  private static SnapshotWorkflow.Input snapshot(Boolean await, String request) {
    return new SnapshotWorkflow.Input("log0", "before-upgrade", await, request);
  }

  private static ApplyWorkflow.Input apply(Long gid, Instant at, String archive) {
    return new ApplyWorkflow.Input("log0", gid, at, null, null, archive);
  }

  private static MergeWorkflow.Input merge(long from, long to) {
    return new MergeWorkflow.Input("log0", from, to, null);
  }

  @Test
  void aSnapshotRunWaitsUntilAnArchiveHasTheSnapshot() throws Exception {
    SnapshotWorkflow.Result result =
        group.expectResult(snapshot(null, null), SnapshotWorkflow.Result.class);
    Point point = group.servers.points("log0").getLast();
    assertThat(result)
        .isEqualTo(
            new SnapshotWorkflow.Result("log0", 4, point.time(), "before-upgrade", true, "a0"));
    assertThat(point.explicit()).isTrue();
    assertThat(point.label()).contains("before-upgrade");
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule K2: a snapshot reserves nothing, so it works during a backup and without a catalog. */
  @Test
  void aSnapshotNeedsNeitherReservationNorCatalog() throws Exception {
    group.servers.stop("c0");
    group.expectResult(snapshot(null, null), SnapshotWorkflow.Result.class);
    assertThat(group.servers.journal()).noneMatch(call -> call.startsWith("c0 "));
  }

  @Test
  void aCallerThatDoesNotWaitIsToldThatNoArchiveHasTheSnapshotYet() throws Exception {
    SnapshotWorkflow.Result result =
        group.expectResult(snapshot(false, null), SnapshotWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(4);
    assertThat(result.restorable()).isFalse();
    assertThat(result.archive()).isNull();
    assertThat(group.servers.journal()).doesNotContain("a0 ListPoints");
  }

  /** Rule H7: separate runs do the replications, and the backup does not wait for them. */
  @Test
  void aBackupIsFollowedByReplicationsToTheReplicas() throws Exception {
    group.expectResult(
        new ReplicateWorkflow.Input("log0", "a1", null, null, null),
        ReplicateWorkflow.Result.class);
    RunKey first = group.runs.requireLatestRun("replicate/log0/a1");
    group.servers.stop("a1");
    group.expectResult(
        new FullBackupWorkflow.Input("log0", null, null), FullBackupWorkflow.Result.class);
    RunKey second = group.runs.requireLatestRun("replicate/log0/a1");
    assertThat(second).isNotEqualTo(first);
    group.servers.restart("a1");
    AtomicReference<RunOutcome> outcome = new AtomicReference<>();
    group.until(() -> ended(second, outcome));
    assertThat(outcome.get()).isInstanceOf(RunOutcome.Completed.class);
  }

  private boolean ended(RunKey run, AtomicReference<RunOutcome> outcome) {
    try {
      group.runs.await(run, Duration.ofSeconds(1)).ifPresent(outcome::set);
      return outcome.get() != null;
    } catch (UnreachableException e) {
      throw new AssertionError(e);
    }
  }

  /**
   * Two simultaneous requests get one snapshot each; only the second contains the writes in
   * between.
   */
  @Test
  void eachRequestCreatesItsOwnSnapshot() throws Exception {
    group.servers.stop("a0");
    StartResult first = group.startRun(snapshot(null, "r1"));
    group.until(() -> waitsForTheArchive(first));
    StartResult second = group.startRun(snapshot(null, "r2"));
    assertThat(second.mode()).isEqualTo(StartResult.StartedOrAttached.STARTED);
    assertThat(group.startRun(snapshot(null, "r1")).mode())
        .isEqualTo(StartResult.StartedOrAttached.ATTACHED);
    group.until(() -> waitsForTheArchive(second));
    group.servers.restart("a0");
    assertThat(group.expectResult(first, SnapshotWorkflow.Result.class).gid()).isEqualTo(4);
    assertThat(group.expectResult(second, SnapshotWorkflow.Result.class).gid()).isEqualTo(5);
  }

  private boolean waitsForTheArchive(StartResult started) {
    return group.status(started).step().startsWith("waiting until a0 can restore log0 at gid ");
  }

  /** Rule K4. */
  @Test
  void aRunWaitsForAnUnreachableArchive() throws Exception {
    group.servers.stop("a0");
    StartResult started = group.startRun(snapshot(null, null));
    group.until(() -> !waits(started).isEmpty());
    assertThat(waits(started).getFirst().toString())
        .startsWith("AwaitPoint since 2026-11-21T08:00:")
        .contains("a0 at h:9: connection refused");
    group.servers.restart("a0");
    assertThat(group.expectResult(started, SnapshotWorkflow.Result.class).archive())
        .isEqualTo("a0");
    assertThat(gids()).containsExactly(0L, 1L, 2L, 3L, 4L);
  }

  private List<RunDescription.RetryingActivity> waits(StartResult started) {
    try {
      return group.runs.describe(started.run().workflowId()).waiting();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void theWaitEndsIfTheVolumeIsDeleted() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(snapshot(null, null));
    group.until(() -> group.servers.operations("s0").size() == 1);
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.ListPoints) group.servers.forget("log0");
        },
        (_, _, _) -> {});
    group.servers.resumeOperations();
    RunOutcome.Failed failed = (RunOutcome.Failed) group.awaitOutcome(started);
    assertThat(failed.error().code()).isEqualTo(ErrorCode.UNKNOWN_VOLUME);
  }

  /**
   * Rule X4: the image becomes a point when its log has arrived; other runs do not wait for that.
   */
  @Test
  void aBackupFinishesWhenItIsRestorableAndNoLongerHoldsTheVolume() throws Exception {
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.ListPoints) group.servers.pauseOperations();
        },
        (_, _, _) -> {});
    StartResult started = group.startRun(new FullBackupWorkflow.Input("log0", null, null));
    group.until(() -> waitsForTheArchive(started));
    assertThat(group.servers.reservations()).isEmpty();
    assertThat(gids()).doesNotContain(4L);
    group.servers.clearCallHooks();
    group.servers.resumeOperations();
    assertThat(group.expectResult(started, FullBackupWorkflow.Result.class).gid()).isEqualTo(4);
    assertThat(gids()).contains(4L);
  }

  /** Rule X5: in this many passes, the log is discarded after the image has been sent. */
  private StartResult backUpLosing(int times) throws Exception {
    AtomicInteger passes = new AtomicInteger();
    group.servers.setCallHooks(
        (_, server, command) -> {
          if (server.equals("s0") && command instanceof Command.StartOperation)
            group.servers.beginSession("log0", passes.incrementAndGet(), 4);
          if (command instanceof Command.ListPoints && passes.get() <= times)
            group.servers.loseLog("log0", Instant.EPOCH);
        },
        (_, _, _) -> {});
    return group.startRun(new FullBackupWorkflow.Input("log0", null, null));
  }

  /** Rule X5. */
  @Test
  void aBackupRestartsIfItsLogIsDiscardedBeforeTheArchiveHasIt() throws Exception {
    group.expectResult(backUpLosing(2), FullBackupWorkflow.Result.class);
    assertThat(group.servers.operations("s0")).hasSize(3);
    assertThat(gids()).contains(4L);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aBackupWhoseLogIsDiscardedEveryTimeFailsAndSaysSo() throws Exception {
    RunOutcome.Failed failed = (RunOutcome.Failed) group.awaitOutcome(backUpLosing(9));
    assertThat(failed.error().code()).isEqualTo(ErrorCode.NEVER_RESTORABLE);
    assertThat(failed.error().next()).isEqualTo("backstay backup full log0");
    assertThat(group.servers.operations("s0")).hasSize(3);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aSnapshotInsideAClosedGapAdvisesAnotherSnapshot() throws Exception {
    AtomicBoolean closed = new AtomicBoolean();
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.ListPoints && !closed.getAndSet(true))
            group.servers.closeGap("log0");
        },
        (_, _, _) -> {});

    ErrorInfo error = group.expectError(snapshot(null, null));
    assertThat(error.code()).isEqualTo(ErrorCode.NEVER_RESTORABLE);
    assertThat(error.next()).isEqualTo("backstay snapshot take log0");
  }

  /** Rule M2: this does not depend on the storage's answer. */
  @Test
  void aVolumeThatNoArchiveFollowsHasNoSnapshots() throws Exception {
    ErrorInfo given =
        ErrorInfo.of(ErrorCode.NOT_PROTECTED, "is not sent to an archive")
            .attempted("take a snapshot of log0")
            .next("backstay backup full log0");
    group.servers.refuse((_, command) -> command instanceof Command.StartOperation, given);
    assertThat(group.expectError(snapshot(null, null))).isEqualTo(given);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule L10. */
  @Test
  void aPlainVolumeHasNoLogForASnapshot() throws Exception {
    assertThat(group.expectError(new SnapshotWorkflow.Input("vol0", null, null, null)).code())
        .isEqualTo(ErrorCode.NEEDS_LOG);
    assertThat(group.servers.journal()).noneMatch(call -> call.endsWith(" StartOperation"));
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void anApplyMakesAPointTheOldest() throws Exception {
    assertThat(group.expectResult(apply(2L, null, null), ApplyWorkflow.Result.class))
        .isEqualTo(new ApplyWorkflow.Result("log0", 2, "a0", 2, 2, 2 << 20, 1.5));
    assertThat(gids()).containsExactly(2L, 3L);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule M4. */
  @Test
  void anApplyMayNameATimeAndIsStrictAboutIt() throws Exception {
    Instant of2 = group.servers.points("log0").get(2).time();
    assertThat(group.expectError(apply(null, of2.minusSeconds(5), null)).code())
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(group.expectResult(apply(null, of2, null), ApplyWorkflow.Result.class).gid())
        .isEqualTo(2);
  }

  @Test
  void aMergeKeepsItsEndsAndTheSnapshotsBetweenThem() throws Exception {
    assertThat(group.expectResult(merge(0, 3), MergeWorkflow.Result.class))
        .isEqualTo(new MergeWorkflow.Result("log0", 0, 3, "a0", 2, 1, 2 << 20, 1 << 20, 1, 1.5));
    assertThat(gids()).containsExactly(0L, 1L, 3L);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void anArchiveThatDoesNotBelongToTheVolumeIsRefused() throws Exception {
    assertThat(group.expectError(apply(2L, null, "a7")).code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(group.expectError(new MergeWorkflow.Input("log0", 0L, 3L, "a7")).code())
        .isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule K2. */
  @Test
  void anApplyAndAMergeExcludeEachOther() throws Exception {
    group.servers.pauseOperations();
    StartResult first = group.startRun(apply(2L, null, null));
    group.until(() -> group.servers.operations("a0").containsValue(State.RUNNING));
    RunOutcome.Failed refused = (RunOutcome.Failed) group.awaitOutcome(group.startRun(merge(0, 3)));
    assertThat(refused.error().code()).isEqualTo(ErrorCode.ALREADY_RUNNING);
    assertThat(refused.holder().map(holder -> holder.workflowId()))
        .isEqualTo(Optional.of("apply/log0"));
    group.servers.resumeOperations();
    group.expectResult(first, ApplyWorkflow.Result.class);
  }

  /** Rule X10: the archive refuses to delete a held point, and the run ends with this refusal. */
  @Test
  void aHeldPointFailsTheRun() throws Exception {
    group.servers.refuse(
        (server, command) -> server.equals("a0") && command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.HELD, "gid 1 is held"));
    assertThat(group.expectError(apply(2L, null, null)).code()).isEqualTo(ErrorCode.HELD);
    assertThat(group.expectError(merge(0, 3)).code()).isEqualTo(ErrorCode.HELD);
    assertThat(gids()).hasSize(4);
    assertThat(group.servers.isSteady()).isTrue();
  }
}
