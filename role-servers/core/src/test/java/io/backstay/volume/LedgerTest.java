package io.backstay.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.model.OperationReport.State;
import io.backstay.model.RequestingRun;
import io.backstay.model.RestoreDrill;
import io.backstay.model.Work;
import io.backstay.model.WorkResult;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The entries for finished operations in a server's ledger (rule K3). */
class LedgerTest {
  private static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  private static LedgerEntry entry(String operation, Work work, State state, Instant at) {
    return new LedgerEntry(
        operation,
        work,
        0,
        RequestingRun.NOBODY,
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
    Ledger ledger =
        Ledger.EMPTY
            .with(
                entry(
                    "run/delete", new Work.ClearVolume(Optional.empty(), false), State.DONE, NOON),
                NOON)
            .with(snapshot(0, State.RUNNING), NOON);
    for (int i = 1; i <= 1000; i++) ledger = ledger.with(snapshot(i, State.DONE), NOON);
    assertThat(ledger.entries()).hasSizeLessThan(Ledger.REPEATABLE_MAX + 5);
    assertThat(ledger.find("run/1000")).isPresent();
    assertThat(ledger.find("run/1")).isEmpty();
    // A running operation, and one that must not be repeated.
    assertThat(ledger.find("run/0")).isPresent();
    assertThat(ledger.find("run/delete")).isPresent();
  }

  /** Rule G10. */
  @Test
  void aYearOfHourlyBackupsLeavesFewEntriesAndAClearedVolumeFewer() {
    Ledger ledger = Ledger.EMPTY;
    Instant at = NOON;
    for (int hour = 0; hour < 365 * 24; hour++, at = at.plusSeconds(3600)) {
      Work backup = new Work.HashBackup("a0", "a0:1", 0);
      ledger = ledger.with(entry("backup/" + hour, backup, State.DONE, at), at);
      ledger = ledger.with(entry("verify/" + hour, new Work.Verify(1, 0), State.DONE, at), at);
    }
    assertThat(ledger.entries()).hasSizeLessThan(Ledger.BACKUPS_MAX + Ledger.REPEATABLE_MAX + 5);
    assertThat(ledger.find("backup/8759")).isPresent();
    Work clear = new Work.ClearVolume(Optional.empty(), false);
    ledger = ledger.with(entry("clear", clear, State.DONE, at), at);
    assertThat(ledger.entries()).hasSize(1 + 2 * Ledger.CLEARED_MAX);
  }

  /** Rule G10. */
  @Test
  void usedGrantsAndEarlyCancellationsAreForgotten() {
    Ledger ledger = Ledger.EMPTY;
    Instant at = NOON;
    for (int i = 0; i < 1000; i++, at = at.plusSeconds(3600))
      ledger = ledger.using("nonce" + i, at.plus(Duration.ofDays(1)), at).burying("run/" + i, at);
    assertThat(ledger.nonces()).hasSize(Ledger.KEPT_MIN + 1);
    assertThat(ledger.neverStarted()).hasSize(Ledger.TOMBSTONES_MAX);
  }

  /** Rule P17: the results of drills are still visible after a year. */
  @Test
  void theNewestDrillsAreKept() {
    Ledger ledger = Ledger.EMPTY;
    for (int week = 0; week < 100; week++) {
      Instant at = NOON.plus(Duration.ofDays(7L * week));
      LedgerEntry drill = entry("drill/" + week, new RestoreDrill(1), State.RUNNING, at);
      ledger = ledger.with(drill, at);
      ledger = ledger.with(drill.done(new WorkResult.Drilled(1, "n0", "test", 5, 1, 1), at), at);
    }
    assertThat(ledger.find("drill/%d".formatted(101 - Ledger.DRILLS_MAX))).isPresent();
    assertThat(ledger.entries()).hasSizeLessThanOrEqualTo(Ledger.DRILLS_MAX + 1);
  }

  /** The newest entries are kept, because the clock may have been changed. */
  @Test
  void entriesFinishedThirtyDaysAgoAreDroppedExceptTheNewest() {
    Ledger ledger = Ledger.EMPTY;
    for (int i = 0; i < Ledger.KEPT_MIN + 20; i++)
      ledger = ledger.with(snapshot(i, State.DONE), NOON);
    Instant later = NOON.plus(Duration.ofDays(31));
    assertThat(
            ledger
                .with(
                    entry("run/later", new Work.Snapshot(Optional.empty()), State.DONE, later),
                    later)
                .entries())
        .hasSize(Ledger.KEPT_MIN + 1);
  }
}
