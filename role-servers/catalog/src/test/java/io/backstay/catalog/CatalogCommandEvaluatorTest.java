package io.backstay.catalog;

import static io.backstay.catalog.CatalogFixtures.*;
import static io.backstay.model.OperationKind.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.ConcurrencyRules;
import io.backstay.model.ErrorCode;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.FrameCodec;
import io.backstay.wire.MalformedFrameException;
import io.backstay.wire.Message;
import io.backstay.wire.MultipartMessages;
import io.backstay.wire.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CatalogCommandEvaluatorTest {
  private static final CatalogState EMPTY = CatalogFixtures.EMPTY;

  /** The catalog was replaced by a copy from before the volume was added (rule P20). */
  @Test
  void aVolumeKnownOnlyToServersIsAdoptedAndKeepsItsIdentity() {
    VolumeRecord known = record("late", 1).asNewVolume(7).withVersion(9);
    Command.AdoptVolume adopt = new Command.AdoptVolume(known, 12);
    CatalogState adopted = stateAfter(EMPTY, adopt);
    VolumeRecord record = adopted.volumes().get("late").record();
    assertThat(record).isEqualTo(known.withVersion(13).withGroupHistory(adopted.history()));
    assertThat(known.canUpdateTo(record)).isTrue();
    assertThat(known.isNameReusedBy(record)).isFalse();
    assertThat(adopted.reservations()).isEmpty();
    // The epoch of the next run is high enough for the servers.
    assertThat(reservationOf(decide(adopted, reserve("late", FULL_BACKUP, "r")).reply()).epoch())
        .isEqualTo(14);
    stateAfter(
        adopted,
        reserve("late", SET_VOLUME, "r"),
        new Command.WriteVolumeRecord(14, record.withSize(4096)));
  }

  @Test
  void aVolumeThatIsInTheCatalogOrBeingAddedIsNotAdopted() {
    for (CatalogState state :
        List.of(stateWithVolume("vol0"), stateAfter(EMPTY, reserve("vol0", ADD_VOLUME, "r"))))
      assertThat(errorCode(decide(state, new Command.AdoptVolume(record("vol0", 5), 5)).reply()))
          .isEqualTo(ErrorCode.ALREADY_EXISTS);
  }

  /** The highest possible epoch would leave none for the next run (rule U9). */
  @Test
  void anImpossibleEpochIsNotAdopted() {
    for (Command.AdoptVolume adopt :
        List.of(
            new Command.AdoptVolume(record("late", 1), Long.MAX_VALUE),
            new Command.AdoptVolume(record("late", Long.MAX_VALUE - 1), 1)))
      assertThat(errorCode(decide(EMPTY, adopt).reply())).isEqualTo(ErrorCode.BAD_INPUT);
  }

  // ---- reservations

  /** Rule K2: one table says which operations may run at the same time. */
  @Test
  void aHeldVolumeIsReservedOnlyIfTheTableAllowsBothOperationsAtOnce() {
    for (OperationKind holder : reserving()) {
      for (OperationKind wanted : reserving()) {
        CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", holder, "r1"));
        Decision decision = decide(held, reserve("vol0", wanted, "r2"));
        if (ConcurrencyRules.canRunConcurrently(holder, wanted)) {
          assertThat(reservationOf(decision.reply()).epoch())
              .as(holder + " " + wanted)
              .isEqualTo(3);
        } else {
          assertThat(decision.reply())
              .as(holder + " " + wanted)
              .isInstanceOfSatisfying(
                  Reply.Refused.class,
                  refused -> {
                    assertThat(refused.error().code()).isEqualTo(ErrorCode.ALREADY_RUNNING);
                    assertThat(refused.holder()).contains(held.reservations().getFirst());
                  });
          assertThat(decision.changes()).isEmpty();
        }
      }
    }
  }

  /**
   * Rule K2: a server refuses an epoch that is lower than an earlier one, so a second holder would
   * fence the first. To allow two of these operations at the same time, change the servers first.
   */
  @Test
  void noTwoReservingOperationsMayRunConcurrently() {
    for (OperationKind kind : reserving()) {
      for (OperationKind other : reserving()) {
        assertThat(ConcurrencyRules.canRunConcurrently(kind, other))
            .as(kind + " " + other)
            .isFalse();
      }
    }
  }

  @Test
  void theExclusionTableIsSymmetric() {
    for (OperationKind kind : OperationKind.values()) {
      for (OperationKind other : OperationKind.values()) {
        assertThat(ConcurrencyRules.canRunConcurrently(kind, other))
            .as(kind + " " + other)
            .isEqualTo(ConcurrencyRules.canRunConcurrently(other, kind));
      }
    }
  }

  /** Rule K2: restore and verify need only a hold, so that they work without the catalog. */
  @Test
  void anOperationThatOnlyTakesAHoldGetsNoReservation() {
    for (OperationKind kind : List.of(RESTORE, VERIFY)) {
      Decision decision = decide(stateWithVolume("vol0"), reserve("vol0", kind, "r"));
      assertThat(errorCode(decision.reply())).isEqualTo(ErrorCode.BAD_INPUT);
    }
  }

  @Test
  void theSameRunGetsItsExistingReservation() {
    Command.ReserveVolume wanted = reserve("vol0", FULL_BACKUP, "r1");
    Decision first = decide(stateWithVolume("vol0"), wanted);
    Decision again =
        CatalogCommandEvaluator.decide(
            first.next(), wanted, NOON.plusSeconds(9), CatalogFixtures.UNSIGNED);
    assertThat(again.reply()).isEqualTo(first.reply());
    assertThat(again.changes()).isEmpty();
  }

  /**
   * A run is identified by workflow id, run id and operation together: the temporal CLI may use any
   * workflow id, and a reset keeps it.
   */
  @Test
  void anotherRunWorkflowOrOperationIsNotTheSameRun() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", FULL_BACKUP, "r1"));
    String workflow = "full-backup/vol0";
    for (Command.ReserveVolume other :
        List.of(
            new Command.ReserveVolume(
                "vol0", FULL_BACKUP, workflow, "r2", "hash", Optional.empty()),
            new Command.ReserveVolume(
                "vol0", FULL_BACKUP, "by-hand", "r1", "hash", Optional.empty()),
            new Command.ReserveVolume(
                "vol0", HASH_BACKUP, workflow, "r1", "hash", Optional.empty()))) {
      assertThat(errorCode(decide(held, other).reply())).isEqualTo(ErrorCode.ALREADY_RUNNING);
    }
  }

  /** Rule K2: the reservation of a finished run is replaced by one with a higher epoch. */
  @Test
  void aHolderIsReplacedByACallerThatNamesItsEpoch() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", FULL_BACKUP, "r1"));
    Decision decision = decide(held, supersede("vol0", HASH_BACKUP, "r2", 2));
    assertThat(reservationOf(decision.reply()).epoch()).isEqualTo(3);
    assertThat(decision.next().reservationsOf("vol0"))
        .extracting(Reservation::originalRunId)
        .containsExactly("r2");
  }

  @Test
  void aHolderOtherThanTheFinishedOneIsNotReplaced() {
    CatalogState held =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", FULL_BACKUP, "r1"),
            supersede("vol0", FULL_BACKUP, "r2", 2));
    Decision late = decide(held, supersede("vol0", FULL_BACKUP, "r3", 2));
    assertThat(errorCode(late.reply())).isEqualTo(ErrorCode.ALREADY_RUNNING);
  }

  @Test
  void supersedingAHolderThatIsGoneJustReserves() {
    Decision decision = decide(stateWithVolume("vol0"), supersede("vol0", FULL_BACKUP, "r2", 1));
    assertThat(reservationOf(decision.reply()).epoch()).isEqualTo(2);
  }

  @Test
  void aReleaseOfAnotherEpochChangesNothing() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", FULL_BACKUP, "r1"));
    for (long epoch : new long[] {0, 1, 3}) {
      Decision decision = decide(held, new Command.ReleaseReservation("vol0", epoch));
      assertThat(decision.reply()).isEqualTo(new Reply.Done());
      assertThat(decision.next()).isSameAs(held);
    }
  }

  @Test
  void aReleaseIsIdempotent() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", FULL_BACKUP, "r1"));
    Command.ReleaseReservation release = new Command.ReleaseReservation("vol0", 2);
    CatalogState free = stateAfter(held, release);
    assertThat(free.reservationsOf("vol0")).isEmpty();
    assertThat(decide(free, release).next()).isSameAs(free);
  }

  @Test
  void volumesAreReservedIndependently() {
    CatalogState state =
        stateAfter(EMPTY, reserve("vol0", ADD_VOLUME, "r1"), reserve("vol1", ADD_VOLUME, "r2"));
    assertThat(state.reservations()).hasSize(2);
  }

  @Test
  void anUnknownVolumeIsNotReservedForOperationsThatNeedItToExist() {
    for (OperationKind kind : List.of(FULL_BACKUP, HASH_BACKUP, DELETE_POINT, DELETE_VOLUME)) {
      assertThat(errorCode(decide(EMPTY, reserve("vol0", kind, "r")).reply()))
          .isEqualTo(ErrorCode.UNKNOWN_VOLUME);
    }
  }

  /** A server may have been offline when the volume was deleted. */
  @Test
  void aVolumeIsDeletedAgainAfterItsRecordIsGone() {
    CatalogState deleted =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", DELETE_VOLUME, "r1"),
            new Command.RemoveVolumeRecord(2, "vol0"),
            new Command.ReleaseReservation("vol0", 2));
    assertThat(reservationOf(decide(deleted, reserve("vol0", DELETE_VOLUME, "r2")).reply()).epoch())
        .isEqualTo(3);
  }

  @Test
  void aReservationWithMissingOrOverlongTextsIsBadInput() {
    for (String text : Arrays.asList(null, "", "x".repeat(CatalogCommandEvaluator.TEXT_MAX + 1))) {
      Command.ReserveVolume bad =
          new Command.ReserveVolume("vol0", ADD_VOLUME, text, "r", "hash", Optional.empty());
      assertThat(errorCode(decide(EMPTY, bad).reply())).isEqualTo(ErrorCode.BAD_INPUT);
    }
    Command.ReserveVolume badName =
        new Command.ReserveVolume("../x", ADD_VOLUME, "w", "r", "hash", Optional.empty());
    assertThat(errorCode(decide(EMPTY, badName).reply())).isEqualTo(ErrorCode.BAD_INPUT);
  }

  // ---- fencing

  /** Rule K2: a command with an epoch that does not hold the volume is fenced. */
  @Test
  void recordsAreChangedOnlyUnderTheEpochThatHoldsTheVolume() {
    CatalogState superseded =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", FULL_BACKUP, "r1"),
            supersede("vol0", DELETE_VOLUME, "r2", 2));
    for (long epoch : new long[] {0, 1, 2, 4}) {
      for (Command.ForCatalogLeader command :
          List.of(
              new Command.WriteVolumeRecord(epoch, record("vol0", 2)),
              new Command.RemoveVolumeRecord(epoch, "vol0"))) {
        Decision decision = decide(superseded, command);
        assertThat(errorCode(decision.reply())).as("epoch %d", epoch).isEqualTo(ErrorCode.FENCED);
        assertThat(decision.changes()).isEmpty();
      }
    }
    stateAfter(superseded, new Command.WriteVolumeRecord(3, record("vol0", 2)));
    stateAfter(superseded, new Command.RemoveVolumeRecord(3, "vol0"));
  }

  @Test
  void aRecordIsNotChangedAfterTheReservationWasReleased() {
    Decision decision =
        decide(stateWithVolume("vol0"), new Command.WriteVolumeRecord(1, record("vol0", 2)));
    assertThat(errorCode(decision.reply())).isEqualTo(ErrorCode.FENCED);
  }

  /** Rule K2: the epoch increases with each reservation, even if the volume was removed. */
  @Test
  void epochsKeepIncreasingAfterTheVolumeIsRemoved() {
    CatalogState removed =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", DELETE_VOLUME, "r1"),
            new Command.RemoveVolumeRecord(2, "vol0"),
            new Command.ReleaseReservation("vol0", 2));
    assertThat(removed.volumes()).isEmpty();
    assertThat(reservationOf(decide(removed, reserve("vol0", ADD_VOLUME, "r2")).reply()).epoch())
        .isEqualTo(3);
  }

  // ---- protection records

  /**
   * One versioned record per volume, signed by the catalog (rule M3), with its history (rule J2).
   */
  @Test
  void aRecordIsSignedAndStoredAsItsNextVersion() throws MalformedFrameException {
    CatalogState held = stateAfter(EMPTY, reserve("vol0", ADD_VOLUME, "r1"));
    Decision decision = decide(held, new Command.WriteVolumeRecord(1, record("vol0", 1)));
    SignedContent signed = ((Reply.SignedVolumeRecord) decision.reply()).record();
    assertThat(Cbor.decodeVolumeRecord(signed))
        .isEqualTo(record("vol0", 1).asNewVolume(1).withGroupHistory(CatalogFixtures.HISTORY));
    assertThat(decision.next().records().volumeRecords()).containsExactly(signed);
  }

  /**
   * Rule R0: the version of the first record distinguishes a volume from others with the same name.
   */
  @Test
  void aVolumeKeepsTheNumberOfItsFirstRecord() throws MalformedFrameException {
    CatalogState first = stateWithVolume("vol0");
    CatalogState held = stateAfter(first, reserve("vol0", RESIZE, "r9"));
    VolumeRecord fromAnOldClient = record("vol0", 1).withSize(2 << 20);
    Decision decision = decide(held, new Command.WriteVolumeRecord(2, fromAnOldClient));
    SignedContent signed = ((Reply.SignedVolumeRecord) decision.reply()).record();
    assertThat(Cbor.decodeVolumeRecord(signed).createdVersion()).contains(1L);

    CatalogState deleted =
        stateAfter(
            stateWithVolume("vol0"),
            reserve("vol0", DELETE_VOLUME, "r1"),
            new Command.RemoveVolumeRecord(2, "vol0"),
            new Command.ReleaseReservation("vol0", 2),
            reserve("vol0", ADD_VOLUME, "r2"),
            new Command.WriteVolumeRecord(3, record("vol0", 1)));
    assertThat(deleted.volumes().get("vol0").record().createdVersion()).contains(3L);
  }

  /** Rule K1: changed only by compare-and-set. */
  @Test
  void aRecordThatIsNotTheNextVersionIsRefused() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", ADD_VOLUME, "r1"));
    for (long version : new long[] {3, 4}) {
      Decision decision = decide(held, new Command.WriteVolumeRecord(2, record("vol0", version)));
      assertThat(errorCode(decision.reply())).isEqualTo(ErrorCode.VERSION_CONFLICT);
    }
    VolumeRecord other =
        VolumeRecord.builder()
            .version(1)
            .volume("vol0")
            .kind(VolumeKind.PLAIN)
            .sizeBytes(4096)
            .device("/dev/other")
            .storage("s0")
            .archives(List.of("a0"))
            .primary("a0")
            .build();
    assertThat(errorCode(decide(held, new Command.WriteVolumeRecord(2, other)).reply()))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
  }

  @Test
  void writingARecordIsIdempotent() {
    CatalogState held = stateAfter(EMPTY, reserve("vol0", ADD_VOLUME, "r1"));
    Command.ForCatalogLeader write = new Command.WriteVolumeRecord(1, record("vol0", 1));
    Decision first = decide(held, write);
    Decision again = decide(first.next(), write);
    assertThat(again.reply()).isEqualTo(first.reply());
    assertThat(again.changes()).isEmpty();
  }

  @Test
  void removingARecordIsIdempotent() {
    CatalogState held = stateAfter(stateWithVolume("vol0"), reserve("vol0", DELETE_VOLUME, "r1"));
    Command.ForCatalogLeader remove = new Command.RemoveVolumeRecord(2, "vol0");
    CatalogState removed = stateAfter(held, remove);
    assertThat(removed.volumes()).isEmpty();
    assertThat(decide(removed, remove).next()).isSameAs(removed);
  }

  // ---- servers

  /** Rule K1: changed only by compare-and-set. */
  @Test
  void aServerWriteRequiresTheVersionThatTheWriterSaw() {
    CatalogState one = stateAfter(EMPTY, new Command.WriteServer(server("a0", 1), 0));
    assertThat(errorCode(decide(one, new Command.WriteServer(server("a0", 2), 0)).reply()))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    assertThat(errorCode(decide(one, new Command.WriteServer(server("a1", 2), 1)).reply()))
        .isEqualTo(ErrorCode.VERSION_CONFLICT);
    CatalogState two = stateAfter(one, new Command.WriteServer(server("a0", 2), 1));
    assertThat(two.records().servers()).containsExactly(server("a0", 2));
    assertThat(two.records().serverVersions()).containsEntry("a0", 2L);
  }

  @Test
  void writingAServerIsIdempotent() {
    Command.ForCatalogLeader write = new Command.WriteServer(server("a0", 1), 0);
    CatalogState one = stateAfter(EMPTY, write);
    Decision again = decide(one, write);
    assertThat(again.reply()).isEqualTo(new Reply.Written(1));
    assertThat(again.next()).isSameAs(one);
  }

  // ---- the whole catalog

  @Test
  void aReadReturnsEverythingAtOneRevision() {
    CatalogState state =
        stateAfter(
            stateWithVolume("vol0"),
            new Command.WriteServer(server("a0", 1), 0),
            reserve("vol0", FULL_BACKUP, "r1"));
    Reply.CatalogRecords records =
        (Reply.CatalogRecords) decide(state, new Command.ReadCatalog()).reply();
    assertThat(records.group()).isEqualTo("g");
    assertThat(records.version().revision()).isEqualTo(5);
    assertThat(records.servers()).hasSize(1);
    assertThat(records.volumeRecords()).hasSize(1);
    assertThat(records.reservations()).hasSize(1);
  }

  @Test
  void aFullCatalogRefusesRecordsAndStillFitsInAMessage() {
    CatalogState state = EMPTY;
    Reply reply = new Reply.Done();
    String address = "x".repeat(CatalogCommandEvaluator.RECORD_BYTES_MAX - 500);
    for (int i = 0; !refusedForSpace(reply); i++) {
      ServerRecord large = new ServerRecord("a" + i, Role.ARCHIVE, "n0", address, "");
      Decision decision = decide(state, new Command.WriteServer(large, 0));
      state = decision.next();
      reply = decision.reply();
    }
    reply = new Reply.Done();
    for (int i = 0; !refusedForSpace(reply); i++) {
      Decision decision = decide(state, reserve("vol" + i, ADD_VOLUME, "r".repeat(900)));
      state = decision.next();
      reply = decision.reply();
    }
    assertThat(state.servers().size()).isGreaterThan(200);
    assertThat(state.reservations()).isNotEmpty();
    assertThat(Cbor.write(new Message.Response(state.records())).length)
        .isLessThanOrEqualTo(MultipartMessages.BYTES_MAX - FrameCodec.HEAD_BYTES_MAX);
  }

  /** Rule G9. */
  @Test
  void aGroupAtTheVolumeLimitRefusesAnotherVolume() throws Exception {
    List<SignedContent> records =
        IntStream.range(1, CatalogView.VOLUMES_MAX)
            .mapToObj(i -> UNSIGNED.sign(Cbor.write(record("v" + i, 1))))
            .toList();
    var snapshot =
        new CatalogState.Snapshot(
            EMPTY.history(),
            "g",
            List.of(),
            records,
            List.of(),
            Map.of(),
            Map.of(),
            null,
            null,
            Optional.empty(),
            null,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());
    CatalogState state =
        stateAfter(
            CatalogState.of(snapshot, 1),
            reserve("last", ADD_VOLUME, "r1"),
            new Command.WriteVolumeRecord(1, record("last", 1)),
            reserve("more", ADD_VOLUME, "r2"));

    assertThat(state.volumes()).hasSize(CatalogView.VOLUMES_MAX);
    assertThat(
            refusedForSpace(
                decide(state, new Command.WriteVolumeRecord(1, record("more", 1))).reply()))
        .isTrue();
  }

  @Test
  void aRecordThatIsTooLargeIsRefused() {
    ServerRecord large =
        new ServerRecord(
            "a0", Role.ARCHIVE, "n0", "x".repeat(CatalogCommandEvaluator.RECORD_BYTES_MAX), "");
    Decision decision = decide(EMPTY, new Command.WriteServer(large, 0));
    assertThat(errorCode(decision.reply())).isEqualTo(ErrorCode.BAD_INPUT);
  }

  private static boolean refusedForSpace(Reply reply) {
    return reply instanceof Reply.Refused(var error, var _) && error.code() == ErrorCode.NO_SPACE;
  }

  private static List<OperationKind> reserving() {
    return Arrays.stream(OperationKind.values())
        .filter(ConcurrencyRules::needsReservation)
        .toList();
  }
}
