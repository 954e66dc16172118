package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.model.Work;
import io.backstay.wire.Command;
import io.backstay.wire.UnreachableException;
import io.backstay.workflow.backup.HashBackupWorkflow;
import io.backstay.workflow.batch.ForEachVolumeWorkflow;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * One volume never delays the others (rule G7). The rounds have the ids that a schedule would
 * assign.
 */
class BatchRunsIT {
  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  private StartResult round(int minute, int atOnce) {
    return group.startRaw(
        "ForEachVolume",
        "schedule/often-2026-11-21T08:%02d:00Z".formatted(minute),
        "{\"volumes\":\"*\",\"run\":\"FullBackup\",\"concurrency\":%d}".formatted(atOnce));
  }

  private ForEachVolumeWorkflow.Result result(StartResult round) throws UnreachableException {
    return ((RunOutcome.Completed) group.await(round)).resultAs(ForEachVolumeWorkflow.Result.class);
  }

  private int points(String volume) {
    return group.servers.points(volume).size();
  }

  @Test
  void aVolumeWhoseLogHasNoGapLeavesNoFailedRun() throws Exception {
    group.servers.protectLogged("log0", 4);
    group.servers.refuse(
        (_, command) ->
            command instanceof Command.StartOperation start && start.work() instanceof Work.Backup,
        ErrorInfo.of(ErrorCode.LOG_INTACT, "the archive is not missing any part of the log"));
    var backup = new HashBackupWorkflow.Input("log0", null, null);

    ForEachVolumeWorkflow.Result round =
        result(group.startRun(new ForEachVolumeWorkflow.Input("log0", "HashBackup", Map.of())));

    assertThat(round.nothingToDo()).containsExactly("log0");
    assertThat(round.done()).isEmpty();
    assertThat(group.runs.describe(backup.workflowId()).outcome())
        .containsInstanceOf(RunOutcome.Completed.class);
    assertThat(group.expectError(backup).code())
        .as("a backup that an operator starts")
        .isEqualTo(ErrorCode.LOG_INTACT);
  }

  @Test
  void aDeadStorageAffectsOnlyTheBackupsOfItsOwnVolumes() throws Exception {
    group.servers.protect(
        VolumeRecord.builder()
            .version(1)
            .volume("away")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(1 << 20)
            .device("/dev/x")
            .storage("s1")
            .archives(List.of("a0"))
            .primary("a0")
            .build());
    group.servers.stop("s1");
    StartResult first = round(0, 1);
    group.until(() -> group.status(first).step().endsWith("over: 1 of 2"));

    ForEachVolumeWorkflow.Result second = result(round(1, 1));

    assertThat(second.done()).containsExactly("vol0");
    assertThat(second.skipped()).containsExactly("away");
    assertThat(points("vol0")).isEqualTo(2 + 2);
    assertThat(group.runs.findOpen("full-backup/away")).as("it keeps its run").isPresent();
  }

  @Test
  void aWaitingRunLetsTheNextVolumeOfItsStorageStart() {
    group.servers.protect("first", 0);
    group.servers.setCallHooks(
        (_, _, command) -> {
          if (command instanceof Command.StartOperation start && start.volume().equals("first"))
            throw new UnreachableException("lost", null);
        },
        (_, _, _) -> {});

    round(0, 1);

    group.until(() -> points("vol0") == 3);
    assertThat(points("first")).isZero();
  }

  @Test
  void theNextRoundTakesOverTheQueueAndKeepsTheLimit() throws Exception {
    group.servers.protect("vol1", 0);
    group.servers.protect("vol2", 0);
    group.servers.pauseOperations();
    StartResult first = round(0, 1);
    group.until(() -> group.servers.operations("s0").size() == 1);
    StartResult second = round(1, 1);
    group.until(() -> group.status(second).step().endsWith("over: 1 of 3"));
    group.until(() -> group.status(first).step().endsWith("over: 2 of 3"));
    assertThat(group.runs.findOpen("full-backup/vol1")).isEmpty();

    group.servers.resumeOperations();

    assertThat(result(first).done()).containsExactly("vol0");
    assertThat(result(first).skipped()).containsExactly("vol1", "vol2");
    assertThat(result(second).done()).containsExactly("vol1", "vol2");
    assertThat(result(second).skipped()).containsExactly("vol0");
  }
}
