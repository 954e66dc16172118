package io.backstay.worker;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Rule H8: a gap in the log of a volume is closed without a command. */
class GapBackupSchedulerTest {
  private static final String BACKUP = "hash-backup/log0";

  private final TestGroup group = TestGroup.start();

  @AfterEach
  void close() {
    group.close();
  }

  /** Returns the id of the run for the new gap. */
  private String overflow(long second) throws Exception {
    group.servers.discardLog("log0", 7, Instant.ofEpochSecond(second));
    check();
    long createdVersion =
        group.servers.recordAt("c0", "log0").orElseThrow().createdVersion().orElse(0L);
    return "close-gap/log0/%d-1-%d".formatted(createdVersion, second);
  }

  /** Each check is made by a new object, as after a restart of the worker. */
  private void check() throws Exception {
    new GapBackupScheduler(group.servers, group.runs).startDue();
  }

  @Test
  void aBackupStartsOnceForEachGap() throws Exception {
    group.servers.protectLogged("log0", 4);
    group.servers.refuse(
        (_, command) -> command instanceof Command.StartOperation,
        ErrorInfo.of(ErrorCode.CANCELLED, "an operator cancelled it"));
    String first = overflow(100);
    assertThat(group.runs.findLatestEntry(BACKUP))
        .as("somebody may be about to start one")
        .isEmpty();
    group.awaitOutcome(first);
    group.awaitOutcome(BACKUP);
    RunKey gap = group.runs.requireLatestRun(first);
    RunKey backup = group.runs.requireLatestRun(BACKUP);

    check();
    assertThat(group.runs.requireLatestRun(first)).isEqualTo(gap);

    group.awaitOutcome(overflow(200));
    assertThat(group.runs.requireLatestRun(BACKUP)).isNotEqualTo(backup);
  }

  @Test
  void noBackupStartsIfAnotherRunClosesTheGapFirst() throws Exception {
    group.servers.protectLogged("log0", 4);
    String id = overflow(100);
    group.servers.beginSession("log0", 2, 5);

    assertThat(group.awaitOutcome(id)).isInstanceOf(RunOutcome.Completed.class);
    assertThat(group.runs.findLatestEntry(BACKUP)).isEmpty();
  }

  @Test
  void nothingStartsWithoutAPointToCompareWith() throws Exception {
    group.servers.protectLogged("log0", 0);

    assertThat(group.runs.findLatestEntry(overflow(100))).isEmpty();
  }

  @Test
  void nothingStartsIfTheStorageServerWasRolledBack() throws Exception {
    group.servers.protectLogged("log0", 4);
    String id = "close-gap/log0/0-2-0";
    group.servers.setLogInfo(
        "log0",
        new Reply.LogInfo(
            "nbd+unix:///log0",
            0,
            1,
            0,
            0,
            0,
            Optional.empty(),
            2,
            false,
            Optional.empty(),
            0,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            List.of(),
            Optional.of("an older copy"),
            Optional.empty(),
            Optional.empty()));
    check();

    assertThat(group.runs.findLatestEntry(id)).isEmpty();
  }
}
