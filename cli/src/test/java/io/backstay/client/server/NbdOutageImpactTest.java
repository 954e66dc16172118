package io.backstay.client.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.LogInfoFixture;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.ExportInfo;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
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
class NbdOutageImpactTest {
  private static final PrintStream NOWHERE = new PrintStream(OutputStream.nullOutputStream());
  private static final CliContext SCRIPT =
      new CliContext(
          InputStream.nullInputStream(),
          NOWHERE,
          NOWHERE,
          Map.of("TERM", "dumb"), // There is no terminal, so nobody can answer.
          Env.system());

  private static ServerRecord server(String name, Role role) {
    return new ServerRecord(name, role, "n0", name + ":1", name + ":2");
  }

  /** The servers' answers; null for an unreachable server. */
  private static ServerRpc answering(Map<String, Reply> replies) {
    return new ServerRpc() {
      @Override
      public Reply call(String server, Command command) throws IOException {
        Reply reply = replies.get(server);
        if (reply == null) throw new UnreachableException(server + ": no answer", null);
        return reply;
      }

      @Override
      public CatalogView fetchCatalog() {
        throw new AssertionError("not needed");
      }
    };
  }

  private static Reply.Volumes volumes(String... clients) {
    return new Reply.Volumes(
        List.of(
            new Reply.VolumeInfo(
                "v",
                VolumeKind.LOGGED,
                4096,
                "TARGET",
                1,
                1,
                List.of(),
                List.of(),
                Optional.of(LogInfoFixture.with(clients)),
                Optional.empty(),
                Optional.empty())));
  }

  private static Reply.Exports exports(String... clients) {
    return new Reply.Exports(
        List.of(
            new ExportInfo(
                "e",
                "v",
                3,
                false,
                Optional.empty(),
                Instant.EPOCH,
                Optional.empty(),
                List.of(clients))));
  }

  private static NbdOutageImpact at(Reply storage, Reply archive) throws InterruptedException {
    Map<String, Reply> replies = new HashMap<>();
    replies.put("s0", storage);
    replies.put("a0", archive);
    return NbdOutageImpact.query(
        answering(replies),
        List.of(server("c0", Role.CATALOG), server("s0", Role.STORAGE), server("a0", Role.ARCHIVE)),
        NbdOutageImpact.OutageKind.STOP);
  }

  private static ErrorInfo error(NbdOutageImpact disks) {
    try {
      new ConfirmationPrompt(SCRIPT).confirmClientDisconnect(disks, "stop the group");
    } catch (BackstayException e) {
      return e.error();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    throw new AssertionError("not refused");
  }

  @Test
  void aScriptIsToldWhoUsesEachDiskAndHowToDisconnectThem() throws Exception {
    ErrorInfo error = error(at(volumes("nbdfuse (pid 7)"), exports("10.0.0.1:99")));
    assertThat(error.code()).isEqualTo(ErrorCode.IN_USE);
    assertThat(error.found())
        .contains("v is in use by nbdfuse (pid 7)", "the export e of v is in use by 10.0.0.1:99");
    assertThat(error.next()).contains("--yes");
  }

  @Test
  void noConfirmationIsNeededWithoutClients() throws Exception {
    NbdOutageImpact none = at(volumes(), exports());
    assertThatCode(
            () -> new ConfirmationPrompt(SCRIPT).confirmClientDisconnect(none, "stop the group"))
        .doesNotThrowAnyException();
  }

  @Test
  void anUnreachableServerMayHaveClients() throws Exception {
    assertThat(error(at(null, exports())).found())
        .contains("s0 did not report which clients are using its disks: s0: no answer");
  }
}
