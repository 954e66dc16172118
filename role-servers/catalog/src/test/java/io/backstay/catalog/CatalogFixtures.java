package io.backstay.catalog;

import io.backstay.catalog.CatalogCommandEvaluator.Decision;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.OperationKind;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Directory;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Common objects for the tests of this package. */
final class CatalogFixtures {
  static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  /** Does not sign: the bytes are left unchanged. */
  static final RecordSigner UNSIGNED =
      content ->
          new SignedContent(
              Bytes.of(content), Bytes.of(new byte[64]), Bytes.of("not a certificate".getBytes()));

  static final GroupHistory HISTORY = new GroupHistory("0000000a", List.of());

  static final CatalogState EMPTY = CatalogState.empty("g", HISTORY);

  private CatalogFixtures() {}

  /** Opens a store for a new group. */
  static FileCatalogStore open(Directory directory, String group, long logBytesMax)
      throws IOException {
    return FileCatalogStore.open(
        directory, group, logBytesMax, () -> CatalogState.empty(group, HISTORY));
  }

  static Command.ReserveVolume reserve(String volume, OperationKind operation, String run) {
    return new Command.ReserveVolume(
        volume, operation, operation.externalName() + "/" + volume, run, "hash", Optional.empty());
  }

  static Command.ReserveVolume supersede(
      String volume, OperationKind operation, String run, long epoch) {
    return new Command.ReserveVolume(
        volume,
        operation,
        operation.externalName() + "/" + volume,
        run,
        "hash",
        Optional.of(epoch));
  }

  static VolumeRecord record(String volume, long version) {
    return VolumeRecord.builder()
        .version(version)
        .volume(volume)
        .kind(VolumeKind.PLAIN)
        .sizeBytes(1 << 20)
        .device("/dev/" + volume)
        .storage("s0")
        .archives(List.of("a0"))
        .primary("a0")
        .build();
  }

  static ServerRecord server(String name, int port) {
    return new ServerRecord(name, Role.ARCHIVE, "n0", "127.0.0.1:" + port, "");
  }

  static ScheduleRecord schedule(String name, long version, boolean paused) {
    return new ScheduleRecord(
        name,
        version,
        "vol*",
        "Replicate",
        Map.of("to", "a1"),
        new ScheduleRecord.Recurrence.Daily(LocalTime.of(2, 30), ZoneId.of("Europe/Berlin")),
        paused,
        NOON);
  }

  static Decision decide(CatalogState state, Command.ForCatalogLeader command) {
    return CatalogCommandEvaluator.decide(state, command, NOON, UNSIGNED);
  }

  /** The state after these commands. None of them may be refused. */
  static CatalogState stateAfter(CatalogState state, Command.ForCatalogLeader... commands) {
    for (Command.ForCatalogLeader command : commands) {
      Decision decision = decide(state, command);
      if (decision.reply() instanceof Reply.Refused(var error, var _)) {
        throw new AssertionError(command + " was refused: " + error);
      }
      state = decision.next();
    }
    return state;
  }

  /** A group with a volume whose record has version 1, without a reservation. */
  static CatalogState stateWithVolume(String volume) {
    return stateAfter(
        EMPTY,
        reserve(volume, OperationKind.ADD_VOLUME, "run-of-add"),
        new Command.WriteVolumeRecord(1, record(volume, 1)),
        new Command.ReleaseReservation(volume, 1));
  }

  static Reservation reservationOf(Reply reply) {
    if (reply instanceof Reply.Reserved(Reservation reservation)) return reservation;
    throw new AssertionError("not reserved: " + reply);
  }

  static ErrorCode errorCode(Reply reply) {
    if (reply instanceof Reply.Refused(var error, var _)) return error.code();
    throw new AssertionError("not refused: " + reply);
  }
}
