package io.backstay.client.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.ServedLog;
import io.backstay.cli.command.Shell;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.seam.Time;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** No client loses its disk without confirmation. */
class UsedDisksTest {
  private static final PrintStream NOWHERE = new PrintStream(OutputStream.nullOutputStream());
  private static final Shell SCRIPT =
      new Shell(
          InputStream.nullInputStream(),
          NOWHERE,
          NOWHERE,
          Map.of("TERM", "dumb"), // There is no terminal, so nobody can answer.
          Time.system());

  private static ServerRecord server(String name, Role role) {
    return new ServerRecord(name, role, "n0", name + ":1", name + ":2");
  }

  /** The servers' answers; null for an unreachable server. */
  private static Servers answering(Map<String, Reply> replies) {
    return new Servers() {
      @Override
      public Reply call(String server, Command command) throws IOException {
        Reply reply = replies.get(server);
        if (reply == null) throw new UnreachableException(server + ": no answer", null);
        return reply;
      }

      @Override
      public CatalogView catalog() {
        throw new AssertionError("not needed");
      }
    };
  }

  private static Reply.Volumes volumes(String... clients) {
    return new Reply.Volumes(
        List.of(
            new Reply.VolumeFacts(
                "v",
                VolumeKind.LOGGED,
                4096,
                "TARGET",
                1,
                1,
                List.of(),
                List.of(),
                Optional.of(ServedLog.with(clients)),
                Optional.empty(),
                Optional.empty())));
  }

  private static Reply.Exports exports(String... clients) {
    return new Reply.Exports(
        List.of(
            new ExportFacts(
                "e",
                "v",
                3,
                false,
                Optional.empty(),
                Instant.EPOCH,
                Optional.empty(),
                List.of(clients))));
  }

  private static UsedDisks at(Reply storage, Reply archive) throws InterruptedException {
    Map<String, Reply> replies = new HashMap<>();
    replies.put("s0", storage);
    replies.put("a0", archive);
    return UsedDisks.at(
        answering(replies),
        List.of(server("c0", Role.CATALOG), server("s0", Role.STORAGE), server("a0", Role.ARCHIVE)),
        UsedDisks.Outage.STOP);
  }

  private static Refusal refusal(UsedDisks disks) {
    try {
      new Confirmation(SCRIPT).disconnect(disks, "stop the group");
    } catch (RefusedException e) {
      return e.refusal();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    throw new AssertionError("not refused");
  }

  @Test
  void aScriptIsToldWhoUsesEachDiskAndHowToDisconnectThem() throws Exception {
    Refusal refusal = refusal(at(volumes("nbdfuse (pid 7)"), exports("10.0.0.1:99")));
    assertThat(refusal.code()).isEqualTo(RefusalCode.IN_USE);
    assertThat(refusal.found())
        .contains("v is in use by nbdfuse (pid 7)", "the export e of v is in use by 10.0.0.1:99");
    assertThat(refusal.next()).contains("--yes");
  }

  @Test
  void noConfirmationIsNeededWithoutClients() throws Exception {
    UsedDisks none = at(volumes(), exports());
    assertThatCode(() -> new Confirmation(SCRIPT).disconnect(none, "stop the group"))
        .doesNotThrowAnyException();
  }

  @Test
  void anUnreachableServerMayHaveClients() throws Exception {
    assertThat(refusal(at(null, exports())).found())
        .contains("s0 did not report which clients are using its disks: s0: no answer");
  }
}
