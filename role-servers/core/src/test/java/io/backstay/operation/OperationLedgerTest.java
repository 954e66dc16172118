package io.backstay.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport.State;
import io.backstay.model.RequestingRun;
import io.backstay.model.RestoreDrillRequest;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The entries for finished operations in a server's ledger (rule K3). */
class OperationLedgerTest {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  private static LedgerEntry entry(String operation, Work work, State state, Instant at) {
    return new LedgerEntry(
        operation,
        work,
        0,
        RequestingRun.NONE,
        state,
        LedgerEntry.Progress.NONE,
        at,
        at,
        Optional.empty(),
        Optional.empty());
  }

  private static LedgerEntry snapshot(int number, State state) {
    return entry(
        "run/" + number, new Work.Snapshot(Optional.empty()), state, NOON.plusSeconds(number));
  }

  @Test
  void aSnapshotEveryMinuteDoesNotGrowTheLedgerWithoutBound() {
    OperationLedger ledger =
        OperationLedger.EMPTY
            .withEntry(
                entry(
                    "run/delete", new Work.DeleteVolume(Optional.empty(), false), State.DONE, NOON),
                NOON)
            .withEntry(snapshot(0, State.RUNNING), NOON);
    for (int i = 1; i <= 1000; i++) ledger = ledger.withEntry(snapshot(i, State.DONE), NOON);
    assertThat(ledger.entries()).hasSizeLessThan(OperationLedger.REPEATABLE_MAX + 5);
    assertThat(ledger.find("run/1000")).isPresent();
    assertThat(ledger.find("run/1")).isEmpty();
    // A running operation, and one that must not be repeated.
    assertThat(ledger.find("run/0")).isPresent();
    assertThat(ledger.find("run/delete")).isPresent();
  }

  /** Rule G10. */
  @Test
  void aYearOfHourlyBackupsLeavesFewEntriesAndADeletedVolumeFewer() {
    OperationLedger ledger = OperationLedger.EMPTY;
    Instant at = NOON;
    for (int hour = 0; hour < 365 * 24; hour++, at = at.plusSeconds(3600)) {
      Work backup = new Work.HashBackup("a0", "a0:1", 0);
      ledger = ledger.withEntry(entry("backup/" + hour, backup, State.DONE, at), at);
      ledger = ledger.withEntry(entry("verify/" + hour, new Work.Verify(1, 0), State.DONE, at), at);
    }
    assertThat(ledger.entries())
        .hasSizeLessThan(OperationLedger.BACKUPS_MAX + OperationLedger.REPEATABLE_MAX + 5);
    assertThat(ledger.find("backup/8759")).isPresent();
    Work deletion = new Work.DeleteVolume(Optional.empty(), false);
    ledger = ledger.withEntry(entry("delete", deletion, State.DONE, at), at);
    assertThat(ledger.entries()).hasSize(1 + 2 * OperationLedger.DELETED_MAX);
  }

  /** Rule G10. */
  @Test
  void usedGrantsAndEarlyCancellationsAreForgotten() {
    OperationLedger ledger = OperationLedger.EMPTY;
    Instant at = NOON;
    for (int i = 0; i < 1000; i++, at = at.plusSeconds(3600))
      ledger =
          ledger
              .withUsedGrant("nonce" + i, at.plus(Duration.ofDays(1)), at)
              .withTombstone("run/" + i, at);
    assertThat(ledger.nonces()).hasSize(OperationLedger.RETAINED_MIN + 1);
    assertThat(ledger.neverStarted()).hasSize(OperationLedger.TOMBSTONES_MAX);
  }

  /** Rule P17: the results of drills are still visible after a year. */
  @Test
  void theNewestDrillsAreKept() {
    OperationLedger ledger = OperationLedger.EMPTY;
    for (int week = 0; week < 100; week++) {
      Instant at = NOON.plus(Duration.ofDays(7L * week));
      LedgerEntry drill = entry("drill/" + week, new RestoreDrillRequest(1), State.RUNNING, at);
      ledger = ledger.withEntry(drill, at);
      ledger =
          ledger.withEntry(
              drill.withResult(new WorkResult.Drilled(1, "n0", "test", 5, 1, 1), at), at);
    }
    assertThat(ledger.find("drill/%d".formatted(101 - OperationLedger.DRILLS_MAX))).isPresent();
    assertThat(ledger.entries()).hasSizeLessThanOrEqualTo(OperationLedger.DRILLS_MAX + 1);
  }

  /** The newest entries are kept, because the clock may have been changed. */
  @Test
  void entriesFinishedThirtyDaysAgoAreDroppedExceptTheNewest() {
    OperationLedger ledger = OperationLedger.EMPTY;
    for (int i = 0; i < OperationLedger.RETAINED_MIN + 20; i++)
      ledger = ledger.withEntry(snapshot(i, State.DONE), NOON);
    Instant later = NOON.plus(Duration.ofDays(31));
    assertThat(
            ledger
                .withEntry(
                    entry("run/later", new Work.Snapshot(Optional.empty()), State.DONE, later),
                    later)
                .entries())
        .hasSize(OperationLedger.RETAINED_MIN + 1);
  }
}
