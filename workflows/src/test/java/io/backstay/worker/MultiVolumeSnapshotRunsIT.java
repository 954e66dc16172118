package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Point;
import io.backstay.model.VolumeRecord;
import io.backstay.model.VolumeRecordBuilder;
import io.backstay.wire.MultiVolumeSnapshotCommand;
import io.backstay.workflow.backup.MultiVolumeSnapshotWorkflow;
import io.backstay.workflow.backup.SnapshotWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Rule S5: the run that takes one snapshot of log0 on s0 and log1 on s1. */
class MultiVolumeSnapshotRunsIT {
  private static final MultiVolumeSnapshotWorkflow.Input BOTH =
      new MultiVolumeSnapshotWorkflow.Input("log1,log0", "both", null, null);

  @AutoClose private final TestGroup group = TestGroup.start();

  @BeforeEach
  void protect() {
    group.servers.protectLogged("log0", 1);
    group.servers.protectLogged("log1", 2);
    VolumeRecord record = group.servers.recordAt("s0", "log1").orElseThrow();
    group.servers.protect(VolumeRecordBuilder.builder(record).storage("s1").build());
  }

  private List<String> steps(String... names) {
    return group.servers.journal().stream()
        .map(call -> call.substring("s0 ".length()))
        .filter(List.of(names)::contains)
        .toList();
  }

  private void refuseReleaseAtS1(ErrorCode code) {
    group.servers.refuse(
        (server, command) ->
            server.equals("s1") && command instanceof MultiVolumeSnapshotCommand.ReleaseWrites,
        ErrorInfo.of(code, "too late"));
  }

  @Test
  void everyVolumeFinishesAStepBeforeAnyBeginsTheNext() throws Exception {
    MultiVolumeSnapshotWorkflow.Result result =
        group.expectResult(BOTH, MultiVolumeSnapshotWorkflow.Result.class);

    assertThat(steps("HoldWrites", "ReleaseWrites", "CommitSnapshot"))
        .containsExactly(
            "HoldWrites",
            "HoldWrites",
            "ReleaseWrites",
            "ReleaseWrites",
            "CommitSnapshot",
            "CommitSnapshot");
    assertThat(result.snapshots())
        .containsExactly(
            new SnapshotWorkflow.Result("log0", 1, result.time(), "both", true, "a0"),
            new SnapshotWorkflow.Result("log1", 2, result.time(), "both", true, "a0"));
  }

  @Test
  void nothingIsLabelledUnlessEveryHoldIsConfirmed() throws Exception {
    refuseReleaseAtS1(ErrorCode.UNKNOWN_OPERATION);

    ErrorInfo error = group.expectError(BOTH);

    assertThat(error.found()).isEqualTo("too late");
    assertThat(steps("CommitSnapshot")).isEmpty();
    assertThat(steps("AbortSnapshot")).as("five attempts at two servers").hasSize(10);
  }

  @Test
  void clocksThatDifferFailTheRunAtOnce() throws Exception {
    refuseReleaseAtS1(ErrorCode.CLOCK_SKEW);

    assertThat(group.expectError(BOTH).code()).isEqualTo(ErrorCode.CLOCK_SKEW);
    assertThat(steps("HoldWrites")).hasSize(2);
  }

  @Test
  void noVolumeIsDisturbedWhileAStorageServerIsUnreachable() throws Exception {
    group.servers.stop("s1");
    StartResult started = group.startRun(BOTH);
    group.until(() -> Collections.frequency(group.servers.journal(), "s0 ListVolumes") > 1);
    assertThat(steps("PrepareSnapshot")).isEmpty();

    group.servers.restart("s1");

    assertThat(group.expectResult(started, MultiVolumeSnapshotWorkflow.Result.class).snapshots())
        .hasSize(2);
  }

  @Test
  void aPlainVolumeIsRefused() throws Exception {
    ErrorInfo error =
        group.expectError(new MultiVolumeSnapshotWorkflow.Input("log0,vol0", null, null, null));

    assertThat(error.code()).isEqualTo(ErrorCode.NEEDS_LOG);
    assertThat(steps("PrepareSnapshot")).isEmpty();
  }

  @Test
  void aVolumeThatIsListedTwiceIsRefused() {
    assertThatThrownBy(
            () -> new MultiVolumeSnapshotWorkflow.Input("log0,log1,log0", null, null, null))
        .hasMessageContaining("log0 is listed twice");
  }

  @Test
  void aScheduleTakesOneSnapshotOfAllItsVolumes() throws Exception {
    group.expectResult(
        new ForEachVolumeWorkflow.Input("log*", "MultiVolumeSnapshot", null),
        ForEachVolumeWorkflow.Result.class);

    Point first = group.servers.points("log0").getLast();
    assertThat(first.explicit()).isTrue();
    assertThat(group.servers.points("log1").getLast().time()).isEqualTo(first.time());
    assertThat(steps("HoldWrites", "CommitSnapshot"))
        .containsExactly("HoldWrites", "HoldWrites", "CommitSnapshot", "CommitSnapshot");
  }
}
