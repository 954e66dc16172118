package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.fake.MemoryDisk;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.SignedContent;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Reply;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * The catalog's decisions about destructive steps (rule K11), and the versions of records (rule
 * M3).
 */
class DestructiveRunPolicyIT {
  /** The destructive operations that take a reservation. */
  private static final List<OperationKind> DESTROYING =
      List.of(DELETE_VOLUME, DELETE_POINT, APPLY, MERGE);

  private static Reply ask(CatalogState state, OperationKind kind, String run, long epoch) {
    return decide(state, new Command.CheckDestroyAllowed("vol0", kind, run, epoch, NOON)).reply();
  }

  @Test
  void onlyTheRunThatHoldsTheVolumeMayDestroy() {
    for (OperationKind kind : DESTROYING) {
      CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", kind, "r1"));
      assertThat(ask(held, kind, "r1", 2)).isEqualTo(new Reply.Done());
      assertThat(errorCode(ask(held, kind, "unknown", 2))).isEqualTo(ErrorCode.FENCED);
      assertThat(errorCode(ask(held, kind, "r1", 1))).isEqualTo(ErrorCode.FENCED);
      assertThat(errorCode(ask(held, kind, "r1", 3))).isEqualTo(ErrorCode.FENCED);
      Command.CheckDestroyAllowed elsewhere =
          new Command.CheckDestroyAllowed("vol1", kind, "r1", 2, NOON);
      assertThat(errorCode(decide(held, elsewhere).reply())).isEqualTo(ErrorCode.FENCED);
    }
  }

  @Test
  void aRunThatReleasedTheVolumeMayNeitherDestroyNorReserveAgain() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", DELETE_VOLUME, "r1"));
    CatalogState released = stateAfter(held, new Command.ReleaseReservation("vol0", 2));
    assertThat(errorCode(ask(released, DELETE_VOLUME, "r1", 2))).isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(errorCode(decide(released, reserve("vol0", DELETE_VOLUME, "r1")).reply()))
        .isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(
            reservationOf(decide(released, reserve("vol0", DELETE_VOLUME, "r2")).reply()).epoch())
        .as("another run is free to")
        .isEqualTo(3);
  }

  /** Rule G6. */
  @Test
  void aPendingCancelStopsOnlyThatOperationOfThatRun() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", DELETE_VOLUME, "r1"));
    CatalogState left = stateAfter(held, new Command.QueueCancel("r1/step", "r1"));

    assertThat(errorCode(decide(left, new Command.CheckResumeAllowed("r1/step", "r1")).reply()))
        .isEqualTo(ErrorCode.CANCELLED);
    assertThat(decide(left, new Command.CheckResumeAllowed("r1/step", "after-a-reset")).reply())
        .isEqualTo(new Reply.Done());
    assertThat(decide(left, new Command.CheckResumeAllowed("r1/undo", "r1")).reply())
        .isEqualTo(new Reply.Done());
    assertThat(ask(left, DELETE_VOLUME, "r1", 2)).isEqualTo(new Reply.Done());
  }

  @Test
  void aRunThatWasSupersededMayNeitherDestroyNorReserveAgain() {
    CatalogState taken =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", DELETE_POINT, "r1"),
            supersede("vol0", FULL_BACKUP, "r2", 2));
    assertThat(errorCode(ask(taken, DELETE_POINT, "r1", 2))).isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(errorCode(decide(taken, supersede("vol0", DELETE_POINT, "r1", 3)).reply()))
        .isEqualTo(ErrorCode.SUPERSEDED);
  }

  /** A run may have been cancelled after the copy that the catalog started from was made. */
  @Test
  void permissionsFromBeforeACatalogRecoveryDestroyNothing() {
    CatalogState copy = stateAfter(stateWithVolume("vol0"), reserve("vol0", DELETE_VOLUME, "r1"));
    assertThat(ask(copy, DELETE_VOLUME, "r1", 2)).isEqualTo(new Reply.Done());
    long seen = copy.revision() + 5;
    CatalogState notified =
        with(copy, copy.ended(), Optional.of(new CatalogState.LostChanges(seen, NOON)));
    Command.CheckDestroyAllowed early =
        new Command.CheckDestroyAllowed("vol0", DELETE_VOLUME, "r1", 2, NOON.minusSeconds(1));
    assertThat(errorCode(decide(notified, early).reply())).isEqualTo(ErrorCode.SUPERSEDED);
    Command.CheckDestroyAllowed restore =
        new Command.CheckDestroyAllowed("vol0", RESTORE, "r2", 0, NOON.minusSeconds(1));
    assertThat(errorCode(decide(notified, restore).reply())).isEqualTo(ErrorCode.SUPERSEDED);
    CatalogState next = stateAfter(notified, new Command.ReleaseReservation("vol0", 2));
    assertThat(reservationOf(decide(next, reserve("vol0", DELETE_POINT, "r3")).reply()).epoch())
        .as("no epoch is given twice")
        .isGreaterThan(seen);
  }

  /** A restore has no reservation. It may continue until its run is reported as ended. */
  @Test
  void aRestoreMayOverwriteUntilItsRunFinishes() {
    CatalogState state = stateWithVolume("vol0");
    assertThat(ask(state, RESTORE, "r1", 0)).isEqualTo(new Reply.Done());
    CatalogState over = stateAfter(state, new Command.EndRun("r1"));
    assertThat(errorCode(ask(over, RESTORE, "r1", 0))).isEqualTo(ErrorCode.SUPERSEDED);
    assertThat(decide(over, new Command.EndRun("r1")).next()).as("told twice").isSameAs(over);
    for (String run : new String[] {null, "", "r".repeat(CatalogCommandEvaluator.TEXT_MAX + 1)})
      assertThat(errorCode(decide(state, new Command.EndRun(run)).reply()))
          .isEqualTo(ErrorCode.BAD_INPUT);
  }

  /** A direct command of an operator has no run. */
  @Test
  void aCommandWithoutARunDestroysNothingWhileARunHoldsTheVolume() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", FULL_BACKUP, "r1"));
    assertThat(errorCode(ask(held, RESET_VOLUME, "", 0))).isEqualTo(ErrorCode.WRONG_STATE);
    assertThat(
            ask(stateAfter(held, new Command.ReleaseReservation("vol0", 2)), RESET_VOLUME, "", 0))
        .isEqualTo(new Reply.Done());
  }

  @Test
  void runsThatDestroyNothingAreNotRemembered() {
    CatalogState state =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", FULL_BACKUP, "r1"),
            new Command.ReleaseReservation("vol0", 2));
    assertThat(state.ended()).isEmpty();
    assertThat(reservationOf(decide(state, reserve("vol0", FULL_BACKUP, "r1")).reply()).epoch())
        .isEqualTo(3);
  }

  /** By then, its grant has expired everywhere. */
  @Test
  void aFinishedRunIsForgottenAfterManyLaterRuns() {
    Map<String, Instant> ended = new TreeMap<>(Map.of("r1", NOON));
    Instant later = NOON.plus(CatalogState.ENDED_RETENTION);
    for (int i = 1; i < CatalogState.ENDED_RETAINED_MIN; i++) ended.put("run" + i, later);
    CatalogState state = with(stateWithVolume("vol0"), ended);
    assertThat(ended(state, later, "r2").ended()).containsKeys("r1", "r2");
    assertThat(ended(state, later.plusSeconds(1), "r2").ended())
        .doesNotContainKey("r1")
        .containsKeys("r2", "run1");
  }

  /** When the clock is corrected, the run's grant becomes valid again. */
  @Test
  void aForwardClockJumpDoesNotExpireAnyRun() {
    CatalogState state = stateAfter(stateWithVolume("vol0"), new Command.EndRun("r1"));
    assertThat(ended(state, NOON.plus(Duration.ofDays(4000)), "r2").ended())
        .containsOnlyKeys("r1", "r2");
  }

  private static CatalogState ended(CatalogState state, Instant now, String run) {
    return CatalogCommandEvaluator.decide(state, new Command.EndRun(run), now, UNSIGNED).next();
  }

  /** It is safer to refuse new destructive runs than to forget a finished one. */
  @Test
  void noDestructiveRunStartsWhenNoMoreRunsCanBeRemembered() {
    Map<String, Instant> ended = new TreeMap<>();
    for (int i = 0; i < DestructiveRunPolicy.ENDED_RUNS_MAX; i++) ended.put("run" + i, NOON);
    CatalogState full = with(stateWithVolume("vol0"), ended);
    assertThat(errorCode(decide(full, new Command.EndRun("r")).reply()))
        .isEqualTo(ErrorCode.NO_SPACE);
    Command.ReserveVolume deletion = reserve("vol0", DELETE_VOLUME, "r");
    assertThat(errorCode(decide(full, deletion).reply())).isEqualTo(ErrorCode.NO_SPACE);
    reservationOf(decide(full, reserve("vol0", FULL_BACKUP, "r")).reply());
    Instant later = NOON.plus(Duration.ofDays(3));
    reservationOf(CatalogCommandEvaluator.decide(full, deletion, later, UNSIGNED).reply());
    assertThat(ended(full, later, "r").ended())
        .hasSize(CatalogState.ENDED_RETAINED_MIN)
        .containsKey("r");
  }

  /** Rule T3: if the clock of an archive is wrong, no point expires there. */
  @Test
  void nothingExpiresByAClockThatDiffersGreatlyFromTheCatalogs() {
    CatalogState state = stateWithVolume("vol0");
    for (int minutes : List.of(-6, -4, 4, 6)) {
      Reply reply =
          decide(
                  state,
                  new Command.CheckDestroyAllowed(
                      "vol0", RETAIN, "r1", 0, null, NOON.plusSeconds(60L * minutes)))
              .reply();
      if (Math.abs(minutes) < 5) assertThat(reply).isEqualTo(new Reply.Done());
      else assertThat(errorCode(reply)).isEqualTo(ErrorCode.CLOCK_SKEW);
    }
  }

  private static CatalogState with(CatalogState state, Map<String, Instant> ended) {
    return with(state, ended, state.snapshot().loss());
  }

  private static CatalogState with(
      CatalogState state, Map<String, Instant> ended, Optional<CatalogState.LostChanges> loss) {
    CatalogState.Snapshot it = state.snapshot();
    try {
      return CatalogState.of(
          new CatalogState.Snapshot(
              it.history(),
              it.group(),
              it.servers(),
              it.volumes(),
              it.reservations(),
              it.epochs(),
              ended,
              it.paths(),
              it.grants(),
              loss,
              it.schedules(),
              Optional.empty(),
              Optional.empty(),
              Optional.empty(),
              Optional.empty()),
          state.revision());
    } catch (MalformedFrameException e) {
      throw new AssertionError(e);
    }
  }

  // ---- on disk

  @Test
  void finishedRunsStayFinishedAfterACatalogRestart() throws Exception {
    for (long logBytesMax : new long[] {1, Long.MAX_VALUE}) {
      MemoryDisk disk = new MemoryDisk();
      FileCatalogStore store = CatalogFixtures.open(disk.directory("/catalog"), "g", logBytesMax);
      store.decideAndCommit(state -> decide(state, new Command.EndRun("r1")));
      disk.killProcess();
      store = CatalogFixtures.open(disk.directory("/catalog"), "g", logBytesMax);
      assertThat(store.state().ended()).containsOnlyKeys("r1");
    }
  }

  // ---- versions of records

  /**
   * Rule M3: a server that was offline when the volume was deleted never mistakes the old record
   * for the newer one.
   */
  @Test
  void aVolumeThatIsAddedAgainHasANewerRecordThanAnyBefore() throws Exception {
    CatalogState state =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", SET_VOLUME, "r1"),
            new Command.WriteVolumeRecord(2, record("vol0", 2)),
            new Command.ReleaseReservation("vol0", 2),
            reserve("vol0", DELETE_VOLUME, "r2"),
            new Command.RemoveVolumeRecord(3, "vol0"),
            new Command.ReleaseReservation("vol0", 3),
            reserve("vol0", ADD_VOLUME, "r3"));
    Command.ForCatalogLeader write = new Command.WriteVolumeRecord(4, record("vol0", 1));
    CatalogCommandEvaluator.Decision added = decide(state, write);
    SignedContent signed = ((Reply.SignedVolumeRecord) added.reply()).record();
    assertThat(Cbor.decodeVolumeRecord(signed).version()).isEqualTo(4);
    assertThat(decide(added.next(), write).reply()).as("the same again").isEqualTo(added.reply());
    stateAfter(
        added.next(),
        new Command.ReleaseReservation("vol0", 4),
        supersede("vol0", SET_VOLUME, "r4", 4),
        new Command.WriteVolumeRecord(5, record("vol0", 5)));
  }

  @Test
  void aReservationWritesAtMostOneVersion() {
    CatalogState held = stateAfter(CatalogFixtures.EMPTY, reserve("vol0", ADD_VOLUME, "r1"));
    CatalogState added = stateAfter(held, new Command.WriteVolumeRecord(1, record("vol0", 1)));
    assertThat(
            errorCode(decide(added, new Command.WriteVolumeRecord(1, record("vol0", 2))).reply()))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    assertThat(added.volumes().get("vol0").record().version()).isEqualTo(1);
  }
}
