package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.SampleLastArchivedWrites;
import io.backstay.wire.ServerRpc;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Rule U9: a compromised server learns nothing about other servers' volumes. */
class CommandAuthoriserTest {
  private static final Command LIST = new Command.ListPoints("vol0");

  private static VolumeRecord record(String storage, String archive) {
    return VolumeRecord.builder()
        .version(1)
        .volume("vol0")
        .kind(VolumeKind.PLAIN)
        .sizeBytes(1 << 20)
        .device("/dev/x")
        .storage(storage)
        .archives(List.of(archive))
        .primary(archive)
        .build();
  }

  /** The catalog, whose record names s1 and a1. */
  private static final ServerRpc CATALOG =
      new ServerRpc() {
        @Override
        public Reply call(String server, Command command) {
          throw new IllegalStateException("nobody is asked");
        }

        @Override
        public CatalogView fetchCatalog() {
          return RecordFixtures.catalogView(
              new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
              "g",
              Instant.EPOCH,
              List.of(),
              Map.of("vol0", record("s1", "a1")),
              Map.of(),
              List.of());
        }
      };

  private static void ask(Role role, String name, Command command) throws Exception {
    new CommandAuthoriser(
            CATALOG,
            volume ->
                Optional.of(record("s0", "a0")).filter(record -> record.volume().equals(volume)))
        .authorise(new Peer("g", name, role), command);
  }

  private static void assertRefused(Role role, String name, Command command) {
    assertThatThrownBy(() -> ask(role, name, command))
        .isInstanceOfSatisfying(
            BackstayException.class,
            e -> assertThat(e.error().code()).isEqualTo(ErrorCode.NOT_AUTHORISED));
  }

  @Test
  void aServerAsksOnlyAboutVolumesWhoseRecordNamesIt() {
    assertThatCode(() -> ask(Role.STORAGE, "s0", LIST)).doesNotThrowAnyException();
    assertThatCode(() -> ask(Role.ARCHIVE, "a0", LIST)).doesNotThrowAnyException();
    assertRefused(Role.STORAGE, "s2", LIST);
    assertRefused(Role.STORAGE, "s2", new SampleLastArchivedWrites("vol0"));
    assertRefused(Role.ARCHIVE, "a2", new Command.ReleaseHold("run/x", "vol0"));
    assertRefused(Role.PROXY, "p0", new Command.TakeHold("r", "vol0", 1, Duration.ofDays(1)));
    assertRefused(Role.STORAGE, "a0", LIST);
  }

  /** The catalog has the newest record, and this server may get it a little later. */
  @Test
  void aServerNamedInTheNewestRecordIsAnswered() {
    assertThatCode(() -> ask(Role.STORAGE, "s1", LIST)).doesNotThrowAnyException();
    assertThatCode(() -> ask(Role.ARCHIVE, "a1", LIST)).doesNotThrowAnyException();
  }

  @Test
  void aRoleMaySendOnlyItsOwnCommands() {
    assertThatCode(() -> ask(Role.OPERATOR, "ann", LIST)).doesNotThrowAnyException();
    assertThatCode(() -> ask(Role.WORKER, "w0", LIST)).doesNotThrowAnyException();
    assertRefused(Role.CLIENT, "x", LIST);
    assertRefused(Role.CLIENT, "x", new Command.ListVolumes());
    assertRefused(Role.WORKER, "w0", new Command.StopVolume("vol0"));
    assertRefused(Role.WORKER, "w0", new Command.RemoveServer("a0"));
    assertRefused(Role.WORKER, "w0", new Command.SetMergeProtection("vol0", 1, true));
    assertRefused(Role.WORKER, "w0", new Command.OpenExport("vol0", 1, "x", false));
    assertRefused(Role.ARCHIVE, "a0", new Command.CloseExport("vol0", "x"));
    assertRefused(Role.ARCHIVE, "a0", new Command.ReleaseReservation("vol0", 1));
    assertRefused(Role.STORAGE, "s0", new Command.ReleaseHold("run/x", "vol0"));
  }
}
