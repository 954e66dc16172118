package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.activity.MemoryServers;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeKind;
import io.backstay.wire.Command;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import io.backstay.workflow.retention.DeletePointWorkflow;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import io.backstay.workflow.volume.DeleteVolumeWorkflow;
import io.temporal.common.WorkflowExecutionHistory;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The AddVolume, DeleteVolume and DeletePoint runs (rules K2, K5, L10). */
class VolumeRunsIT {
  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  private static AddVolumeWorkflow.Input add(String volume, String device) {
    return new AddVolumeWorkflow.Input(volume, VolumeKind.PLAIN, device, null, null);
  }

  @Test
  void aVolumeIsAddedAtCatalogStorageAndArchive() throws Exception {
    AddVolumeWorkflow.Result result =
        group.expectResult(
            add("vol1", "n0:" + MemoryServers.DEVICE), AddVolumeWorkflow.Result.class);
    assertThat(result)
        .isEqualTo(
            new AddVolumeWorkflow.Result(
                "vol1",
                VolumeKind.PLAIN,
                8 << 20,
                MemoryServers.DEVICE,
                "s0",
                List.of("a0"),
                List.of()));
    assertThat(group.servers.isProtected("vol1")).isTrue();
    assertThat(group.servers.hasVolume("s0", "vol1") && group.servers.hasVolume("a0", "vol1"))
        .isTrue();
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aMissingSourceIsRefused() throws Exception {
    ErrorInfo error = group.expectError(add("vol1", "n0:/dev/nothing"));
    assertThat(error.code()).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(group.servers.isProtected("vol1")).isFalse();
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aStorageMustBeNamedIfThereAreSeveral() throws Exception {
    ErrorInfo error = group.expectError(add("vol1", MemoryServers.DEVICE));
    assertThat(error.code()).isEqualTo(ErrorCode.BAD_INPUT);
    assertThat(error.found()).isEqualTo("s0, s1");
  }

  @Test
  void anExistingVolumeIsNotAddedAgain() throws Exception {
    assertThat(group.expectError(add("vol0", "n0:" + MemoryServers.DEVICE)).code())
        .isEqualTo(ErrorCode.ALREADY_EXISTS);
    assertThat(group.servers.points("vol0")).hasSize(2);
  }

  @Test
  void aHalfRegisteredVolumeIsCompleted() throws Exception {
    group.servers.protectOnlyAt("s0", "vol1");
    group.expectResult(add("vol1", "n0:" + MemoryServers.DEVICE), AddVolumeWorkflow.Result.class);
    assertThat(group.servers.hasVolume("a0", "vol1")).isTrue();
  }

  @Test
  void anErrorFromTheArchiveRollsBackTheStorageAndTheCatalog() throws Exception {
    group.servers.refuse(
        (server, command) -> server.equals("a0") && command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.WRONG_STATE, "another vol1 is here"));
    assertThat(group.expectError(add("vol1", "n0:" + MemoryServers.DEVICE)).code())
        .isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(group.servers.hasVolume("s0", "vol1")).isFalse();
    assertThat(group.servers.isProtected("vol1")).isFalse();
    assertThat(group.servers.isSteady()).isTrue();
  }

  @Test
  void aLoggedVolumeIsAddedWithItsLog() throws Exception {
    AddVolumeWorkflow.Result result =
        group.expectResult(
            new AddVolumeWorkflow.Input(
                "vol1", VolumeKind.LOGGED, MemoryServers.DEVICE, "s0", null),
            AddVolumeWorkflow.Result.class);
    assertThat(result.kind()).isEqualTo(VolumeKind.LOGGED);
    assertThat(result.proxies()).containsExactly("p0");
    assertThat(group.servers.hasVolume("s0", "vol1")).isTrue();
    assertThat(group.servers.isSteady()).isTrue();
  }

  /** Otherwise the storage would report the volume to a proxy again. */
  @Test
  void aLoggedVolumeIsDeletedAtItsProxiesLast() throws Exception {
    group.expectResult(
        new AddVolumeWorkflow.Input("vol1", VolumeKind.LOGGED, MemoryServers.DEVICE, "s0", null),
        AddVolumeWorkflow.Result.class);
    int before = group.servers.journal().size();
    group.expectResult(
        new DeleteVolumeWorkflow.Input("vol1", null, null), DeleteVolumeWorkflow.Result.class);
    assertThat(group.servers.journal().subList(before, group.servers.journal().size()))
        .filteredOn(call -> call.endsWith(" StartOperation"))
        .containsExactly("a0 StartOperation", "s0 StartOperation", "p0 StartOperation");
    assertThat(group.servers.isProtected("vol1")).isFalse();
  }

  @Test
  void aRetiredVolumeLeavesOnlyItsStorageServerAndGetsNoMoreBackups() throws Exception {
    group.expectResult(
        new DeleteVolumeWorkflow.Input("vol0", null, true), DeleteVolumeWorkflow.Result.class);
    assertThat(group.servers.hasVolume("s0", "vol0")).isFalse();
    assertThat(group.servers.hasVolume("a0", "vol0")).isTrue();
    assertThat(group.servers.isProtected("vol0")).isTrue();
    var backups = new ForEachVolumeWorkflow.Input("vol0", "FullBackup", null);
    assertThat(group.expectResult(backups, ForEachVolumeWorkflow.Result.class).nothingToDo())
        .containsExactly("vol0");
  }

  @Test
  void aDeletionDestroysThePointsAndRemovesTheRecord() throws Exception {
    DeleteVolumeWorkflow.Result result =
        group.expectResult(
            new DeleteVolumeWorkflow.Input("vol0", null, null), DeleteVolumeWorkflow.Result.class);
    assertThat(result.pointsDestroyed()).isEqualTo(2);
    assertThat(group.servers.isProtected("vol0")).isFalse();
    assertThat(group.servers.hasVolume("s0", "vol0")).isFalse();
    assertThat(group.servers.isSteady()).isTrue();
  }

  /**
   * Rule U3: the run shows how to approve it, and other runs can use the volume in the meantime.
   */
  @Test
  void aDestructiveRunWaitsUntilAnOperatorApprovesIt() throws Exception {
    group.servers.approve(false);
    StartResult run = group.startRun(new DeleteVolumeWorkflow.Input("vol0", null, null));
    awaitQuestion(run);
    assertThat(group.servers.reservations()).isEmpty();
    assertThat(group.servers.points("vol0")).hasSize(2);
    group.servers.approve(true);
    group.expectResult(run, DeleteVolumeWorkflow.Result.class);
    assertThat(WorkflowExecutionHistory.fromJson(group.history("delete-volume/vol0")).getEvents())
        .as("what others could use, too")
        .noneMatch(event -> event.toString().contains(MemoryServers.GRANT_IN_JSON));
  }

  private void awaitQuestion(StartResult run) {
    group.until(() ->
        group
            .status(run)
            .step()
            .equals("waiting for approval: backstay run approve delete-volume/vol0"));
  }

  @Test
  void aRunThatIsCancelledBeforeItsApprovalCanNeverBeApproved() throws Exception {
    group.servers.approve(false);
    StartResult run = group.startRun(new DeleteVolumeWorkflow.Input("vol0", null, null));
    awaitQuestion(run);
    group.cancel("delete-volume/vol0");
    assertThat(group.awaitOutcome(run)).isInstanceOf(RunOutcome.Cancelled.class);
    assertThat(group.servers.endedRuns()).containsExactly(run.run().runId());
  }

  /** Rule X10: a held point is refused before anything is deleted. */
  @Test
  void aDeletionOfAHeldVolumeChangesNothing() throws Exception {
    group.servers.call("a0", new Command.TakeHold("run9/restore", "vol0", 0, Duration.ofHours(1)));
    assertThat(group.expectError(new DeleteVolumeWorkflow.Input("vol0", null, null)).code())
        .isEqualTo(ErrorCode.HELD);
    assertThat(group.servers.points("vol0")).hasSize(2);
    assertThat(group.servers.hasVolume("s0", "vol0")).isTrue();
    assertThat(group.servers.reservations()).isEmpty();
  }

  @Test
  void aDeletionThatStoppedHalfwayIsCompleted() throws Exception {
    group.servers.protectOnlyAt("s0", "vol1");
    group.expectResult(
        new DeleteVolumeWorkflow.Input("vol1", null, null), DeleteVolumeWorkflow.Result.class);
    assertThat(group.servers.isProtected("vol1")).isFalse();
    assertThat(group.servers.hasVolume("s0", "vol1")).isFalse();
  }

  @Test
  void aPointCanBeDeletedUnlessItIsTheNewest() throws Exception {
    DeletePointWorkflow.Result result =
        group.expectResult(
            new DeletePointWorkflow.Input("vol0", 0L), DeletePointWorkflow.Result.class);
    assertThat(result.gid()).isZero();
    assertThat(group.expectError(new DeletePointWorkflow.Input("vol0", 1L)).code())
        .isEqualTo(ErrorCode.NEWEST_POINT);
    assertThat(group.expectError(new DeletePointWorkflow.Input("vol0", 9L)).code())
        .isEqualTo(ErrorCode.POINT_NOT_FOUND);
    assertThat(group.servers.isSteady()).isTrue();
  }
}
