package io.backstay.catalog;

import io.backstay.catalog.CatalogRules.Decision;
import io.backstay.model.Bytes;
import io.backstay.model.History;
import io.backstay.model.OperationKind;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.RefusalCode;
import io.backstay.model.Reservation;
import io.backstay.model.Role;
import io.backstay.model.ScheduleRecord;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Directory;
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
final class Catalogs {
  static final Instant NOON = Instant.parse("2026-11-21T12:00:00Z");

  /** Does not sign: the bytes are left unchanged. */
  static final RecordSigner UNSIGNED =
      content ->
          new Signed(
              Bytes.of(content), Bytes.of(new byte[64]), Bytes.of("not a certificate".getBytes()));

  static final History HISTORY = new History("0000000a", List.of());

  static final CatalogState EMPTY = CatalogState.empty("g", HISTORY);

  private Catalogs() {}

  /** Opens a store for a new group. */
  static FileStore open(Directory directory, String group, long logBytesMax) throws IOException {
    return FileStore.open(directory, group, logBytesMax, () -> CatalogState.empty(group, HISTORY));
  }

  static Command.Reserve reserve(String volume, OperationKind operation, String run) {
    return new Command.Reserve(
        volume, operation, operation.word() + "/" + volume, run, "hash", Optional.empty());
  }

  static Command.Reserve supersede(String volume, OperationKind operation, String run, long epoch) {
    return new Command.Reserve(
        volume, operation, operation.word() + "/" + volume, run, "hash", Optional.of(epoch));
  }

  static ProtectionRecord record(String volume, long version) {
    return ProtectionRecord.builder()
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
        new ScheduleRecord.When.Daily(LocalTime.of(2, 30), ZoneId.of("Europe/Berlin")),
        paused,
        NOON);
  }

  static Decision decide(CatalogState state, Command.ForCatalog command) {
    return CatalogRules.decide(state, command, NOON, UNSIGNED);
  }

  /** The state after these commands. None of them may be refused. */
  static CatalogState after(CatalogState state, Command.ForCatalog... commands) {
    for (Command.ForCatalog command : commands) {
      Decision decision = decide(state, command);
      if (decision.reply() instanceof Reply.Refused(var refusal, var _)) {
        throw new AssertionError(command + " was refused: " + refusal);
      }
      state = decision.next();
    }
    return state;
  }

  /** A group with a volume whose record has version 1, without a reservation. */
  static CatalogState withVolume(String volume) {
    return after(
        EMPTY,
        reserve(volume, OperationKind.ADD_VOLUME, "run-of-add"),
        new Command.WriteProtection(1, record(volume, 1)),
        new Command.Release(volume, 1));
  }

  static Reservation reserved(Reply reply) {
    if (reply instanceof Reply.Reserved(Reservation reservation)) return reservation;
    throw new AssertionError("not reserved: " + reply);
  }

  static RefusalCode refusal(Reply reply) {
    if (reply instanceof Reply.Refused(var refusal, var _)) return refusal.code();
    throw new AssertionError("not refused: " + reply);
  }
}
