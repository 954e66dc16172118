package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.MemoryServers;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.OperationReport.State;
import io.backstay.model.Point;
import io.backstay.policy.ChosenPoint;
import io.backstay.policy.PointFinder;
import io.backstay.wire.Command;
import io.backstay.workflow.restore.RestoreWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.verification.VerifyRestoreWorkflow;
import io.backstay.workflow.verification.VerifySourceWorkflow;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The Restore and VerifyRestore runs, which need a hold but no reservation (rules K2, X10). */
class RestoreTest {
  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  private static RestoreWorkflow.Input to(String target) {
    return new RestoreWorkflow.Input(
        "vol0", null, null, null, null, target, null, null, null, null);
  }

  private static RestoreWorkflow.Input of(Long gid, Instant at, String label) {
    return new RestoreWorkflow.Input("vol0", gid, at, label, null, "n0:/x", null, null, null, null);
  }

  @Test
  void theNewestPointIsRestoredByDefault() throws Exception {
    RestoreWorkflow.Result result = group.expectResult(to("n0:/x"), RestoreWorkflow.Result.class);
    assertThat(result)
        .isEqualTo(
            new RestoreWorkflow.Result(
                "vol0",
                1,
                "n0:/x",
                4 << 20,
                4 << 20,
                1.5,
                null,
                group.servers.points("vol0").getLast().time(),
                null,
                null,
                "a0",
                null,
                null));
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aPointIsHeldBeforeItIsReadAndReleasedAfterwards() throws Exception {
    group.expectResult(of(0L, null, null), RestoreWorkflow.Result.class);
    List<String> calls =
        group.servers.journal().stream().filter(call -> !call.endsWith("WatchOperation")).toList();
    assertThat(calls)
        .containsSubsequence("a0 ListPoints", "a0 TakeHold", "a0 StartOperation", "a0 ReleaseHold");
    assertThat(calls).noneMatch(call -> call.startsWith("c0 "));
  }

  /** The terminated restore reserved nothing, so only its run shows that it has ended (rule K2). */
  @Test
  void theNextRestoreCleansUpAfterATerminatedOne() throws Exception {
    group.servers.pauseOperations();
    StartResult first = group.runs.start(to("n0:/x"));
    group.until(() -> group.servers.operations("a0").size() == 1);
    group.terminate(first.run().workflowId());
    StartResult next = group.runs.start(to("n0:/y"));
    group.until(() -> group.servers.operations("a0").size() == 2);
    assertThat(group.servers.operations("a0").values())
        .containsExactly(State.CANCELLED, State.RUNNING);
    group.servers.resumeOperations();
    group.expectResult(next, RestoreWorkflow.Result.class);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule K1: only reservations and record changes need the catalog. */
  @Test
  void aRestoreAndAVerificationWorkWithoutTheCatalog() throws Exception {
    group.servers.stop("c0");
    assertThat(group.expectResult(to("n0:/x"), RestoreWorkflow.Result.class).gid()).isEqualTo(1);
    Instant time = group.servers.points("vol0").getFirst().time();
    assertThat(
            group.expectResult(
                new VerifyRestoreWorkflow.Input("vol0", 0L), VerifyRestoreWorkflow.Result.class))
        .isEqualTo(new VerifyRestoreWorkflow.Result("vol0", 0, 4 << 20, 1.5, time, null, null));
  }

  @Test
  void aVerificationUsesTheNewestPointByDefault() throws Exception {
    VerifyRestoreWorkflow.Result result =
        group.expectResult(
            new VerifyRestoreWorkflow.Input("vol0", null), VerifyRestoreWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(1);
  }

  /** Rule M4: a verification is as strict as a restore, and reports the distance to the point. */
  @Test
  void aVerificationMayNameATime() throws Exception {
    group.servers.protectLogged("log0", 3);
    Instant quiet = group.servers.points("log0").get(1).time().plusSeconds(20);
    VerifyRestoreWorkflow.Result result =
        group.expectResult(
            new VerifyRestoreWorkflow.Input("log0", null, quiet, null, null, null),
            VerifyRestoreWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(1);
    assertThat(result.gapSeconds()).isEqualTo(20);
    assertThat(result.gapEvidence()).isEqualTo(ChosenPoint.StillValidReason.NOTHING_WRITTEN);
    ErrorInfo refused =
        group.expectError(
            new VerifyRestoreWorkflow.Input("log0", null, quiet.plusSeconds(30), null, null, null));
    assertThat(refused.code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(refused.found()).contains("before: gid 1 at").contains("after: gid 2 at");
  }

  @Test
  void aDamagedImageFailsItsVerification() throws Exception {
    group.servers.refuse(
        (_, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.VERIFICATION_FAILED, "block 7 differs"));
    RunOutcome outcome = group.run(new VerifyRestoreWorkflow.Input("vol0", null));
    assertThat(outcome.exitCode()).isEqualTo(9);
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Rule M4: the answer names the points next to an unreachable one. */
  @Test
  void anUnreachablePointIsRefusedWithItsNeighbours() throws Exception {
    ErrorInfo byGid = group.expectError(of(5L, null, null));
    assertThat(byGid.code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(byGid.found()).startsWith("before: gid 1 at 2026-").endsWith("; after: none");
    ErrorInfo byTime = group.expectError(of(null, Instant.parse("2026-11-21T09:30:00Z"), null));
    assertThat(byTime.code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(byTime.next()).contains("--max-gap");
    assertThat(group.expectError(of(null, null, "before-upgrade")).code())
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void anAllowedGapIsAccepted() throws Exception {
    RestoreWorkflow.Input input =
        new RestoreWorkflow.Input(
            "vol0",
            null,
            Instant.parse("2026-11-21T09:30:00Z"),
            null,
            "2h",
            "n0:/x",
            null,
            null,
            null,
            null);
    RestoreWorkflow.Result result = group.expectResult(input, RestoreWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(1);
    assertThat(result.gapSeconds()).isBetween(5000.0, 5400.0);
    assertThat(result.gapEvidence()).isEqualTo(ChosenPoint.StillValidReason.WITHIN_MAX_GAP);
  }

  /** Rule M4: nothing was written between the point and the requested time. */
  @Test
  void aTimeIsAcceptedIfTheVolumeIsKnownToBeUnchanged() throws Exception {
    group.servers.protectLogged("log0", 4);
    Point second = group.servers.points("log0").get(1);
    Instant quiet = second.time().plus(MemoryServers.QUIET);
    RestoreWorkflow.Result result =
        group.expectResult(
            new RestoreWorkflow.Input(
                "log0", null, quiet, null, null, "n0:/x", null, null, null, null),
            RestoreWorkflow.Result.class);
    assertThat(result.gid()).isEqualTo(1);
    assertThat(result.time()).isEqualTo(second.time());
    assertThat(result.gapSeconds()).isEqualTo(30.0);
    assertThat(result.gapEvidence()).isEqualTo(ChosenPoint.StillValidReason.NOTHING_WRITTEN);
    Instant beyondGap = quiet.plus(PointFinder.MAX_GAP).plusMillis(1);
    RestoreWorkflow.Input later =
        new RestoreWorkflow.Input(
            "log0", null, beyondGap, null, null, "n0:/y", null, null, null, null);
    assertThat(group.expectError(later).found())
        .startsWith("before: gid 1 at")
        .contains("; after: gid 2");
  }

  /** The volume has more points than fit into one answer of its archive. */
  @Test
  void theNeighboursAreFoundAmongManyPoints() throws Exception {
    group.servers.protectLogged("log0", 10);
    group.expectResult(new DeletePointWorkflow.Input("log0", 7L), DeletePointWorkflow.Result.class);
    assertThat(
            group
                .expectError(
                    new RestoreWorkflow.Input(
                        "log0", 7L, null, null, null, "n0:/x", null, null, null, null))
                .found())
        .contains("before: gid 6 at ", "; after: gid 8 at ");
  }

  /** One of several archives may have damage that another one does not have. */
  @Test
  void anArchiveThatDoesNotBelongToTheVolumeIsRefused() throws Exception {
    RestoreWorkflow.Input from =
        new RestoreWorkflow.Input("vol0", null, null, null, null, "n0:/x", null, null, "a9", null);
    assertThat(group.expectError(from).code()).isEqualTo(ErrorCode.UNKNOWN_SERVER);
    assertThat(group.expectError(new VerifyRestoreWorkflow.Input("vol0", null, "a9")).code())
        .isEqualTo(ErrorCode.UNKNOWN_SERVER);
    VerifyRestoreWorkflow.Result result =
        group.expectResult(
            new VerifyRestoreWorkflow.Input("vol0", 0L, "a0"), VerifyRestoreWorkflow.Result.class);
    assertThat(result.gid()).isZero();
  }

  @Test
  void anUnknownVolumeIsRefused() throws Exception {
    ErrorInfo error =
        group.expectError(
            new RestoreWorkflow.Input(
                "vol7", null, null, null, null, "n0:/x", null, null, null, null));
    assertThat(error.code()).isEqualTo(ErrorCode.UNKNOWN_VOLUME);
    assertThat(error.found()).isEqualTo("volumes vol0");
  }

  /** Rule K6. */
  @Test
  void aTargetWithAnUnknownOrAmbiguousHostIsRefused() throws Exception {
    assertThat(group.expectError(to("/x")).code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(group.expectError(to("n7:/x")).found()).isEqualTo("hosts n0, n1");
  }

  /** Rule K6: a target on another host is written by that host's storage. */
  @Test
  void aTargetOnAnotherHostIsWrittenByItsStorage() throws Exception {
    group.servers.pauseOperations();
    StartResult started = group.startRun(to("n1:/x"));
    group.until(() -> group.status(started).operation() != null);
    assertThat(group.status(started).plan()).endsWith("from a0 to n1:/x");
    group.servers.resumeOperations();
    assertThat(group.expectResult(started, RestoreWorkflow.Result.class).path()).isEqualTo("n1:/x");
  }

  @Test
  void aTargetThatIsNotEmptyIsRefusedAndNeedsAGrant() throws Exception {
    group.expectResult(to("n0:/x"), RestoreWorkflow.Result.class);
    assertThat(group.expectError(to("n0:/x")).code()).isEqualTo(ErrorCode.NOT_EMPTY);
    group.servers.approve(false);
    StartResult run =
        group.startRun(
            new RestoreWorkflow.Input(
                "vol0", null, null, null, null, "n0:/x", true, null, null, null));
    group.until(() -> group.status(run).step().startsWith("waiting for approval: "));
    group.servers.approve(true);
    group.expectResult(run, RestoreWorkflow.Result.class);
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aPointThatIsGoneBeforeItCouldBeHeldEndsTheRun() throws Exception {
    group.servers.refuse(
        (_, command) -> command instanceof Command.TakeHold,
        ErrorInfo.of(ErrorCode.POINT_NOT_FOUND, "it is gone"));
    assertThat(group.expectError(to("n0:/x")).code()).isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(group.servers.journal()).doesNotContain("a0 StartOperation", "a0 ReleaseHold");
  }

  @Test
  void anArchiveProvesThatItMatchesTheSource() throws Exception {
    VerifySourceWorkflow.Result result =
        group.expectResult(
            new VerifySourceWorkflow.Input("vol0", null, "100MiB/s"),
            VerifySourceWorkflow.Result.class);
    assertThat(result.archive()).isEqualTo("a0");
    assertThat(result.gid()).isEqualTo(1);
    assertThat(result.proven()).isTrue();
    assertThat(result.reason()).isNull();
  }
}
