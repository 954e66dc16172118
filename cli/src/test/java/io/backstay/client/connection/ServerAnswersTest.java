package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.MemoryServers;
import io.backstay.activity.QuickTime;
import io.backstay.cli.terminal.MissingAnswers;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.client.volume.VolumeClient;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.twin.Schema;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.KeepSnapshot;
import io.backstay.wire.Reply;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** One command to several servers: {@code kick}, {@code snapshot enable | disable}. */
class ServerAnswersTest {
  private final MemoryServers servers = new MemoryServers(new QuickTime());

  @BeforeEach
  void protect() {
    servers.protectLogged("log0", 4);
  }

  private VolumeClient.Kicked kick() throws Exception {
    return new VolumeClient(new ServersOnly(servers), null).kick("log0");
  }

  private ServerAnswers<Reply.Done> keep(boolean kept, String... archives) throws Exception {
    KeepSnapshot keep = new KeepSnapshot("log0", 1, kept);
    return ServerAnswers.ask(servers, List.of(archives), keep, Reply.Done.class);
  }

  @Test
  void aKickGoesToTheStorageAndTheProxies() throws Exception {
    assertThat(kick().servers()).containsExactly("s0", "p0");
    assertThat(servers.journal()).containsExactly("s0 Kick", "p0 Kick");
  }

  @Test
  void aProxyThatDoesNotKnowTheVolumeHasNothingToSend() throws Exception {
    servers.refuse(
        (server, _) -> server.equals("p0"), Refusal.of(RefusalCode.UNKNOWN_VOLUME, "no log0"));
    assertThat(kick().notDone()).isEmpty();
    servers.refuse(
        (server, _) -> server.equals("s0"), Refusal.of(RefusalCode.UNKNOWN_VOLUME, "no log0"));
    assertThat(kick().notDone()).extracting(ServerAnswers.NotDone::server).containsExactly("s0");
  }

  @Test
  void unreachableServersAreNamedAndTheOthersExecuteTheCommand() throws Exception {
    servers.stop("p0");
    VolumeClient.Kicked kicked = kick();
    assertThat(kicked.servers()).containsExactly("s0");
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    PrintStream to = new PrintStream(err, true, StandardCharsets.UTF_8);
    assertThat(
            MissingAnswers.end(
                new Output(to, to, OutputFormat.TEXT), kicked.notDone(), "kick log0"))
        .isEqualTo(Failure.EXIT_PARTIAL);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .contains("[unreachable, exit 3]", "p0: unreachable, p0 at h:9: connection refused");

    assertThat(Schema.of("kick").misfits(Cbor.json().valueToTree(kicked))).isEmpty();
  }

  @Test
  void aPartialListHasTheCodeOfTheRefusal() throws Exception {
    servers.refuse(
        (server, _) -> server.equals("a0"), Refusal.of(RefusalCode.NOT_AUTHORISED, "no"));
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    PrintStream to = new PrintStream(err, true, StandardCharsets.UTF_8);

    MissingAnswers.end(
        new Output(to, to, OutputFormat.TEXT), keep(true, "a0").partial(List.of()), "list");

    assertThat(err.toString(StandardCharsets.UTF_8)).contains("[not-authorised, exit 3]");
  }

  @Test
  void theCommandIsRefusedIfNoServerExecutesIt() throws Exception {
    servers.stop("s0");
    servers.stop("p0");
    assertThatThrownBy(this::kick)
        .asInstanceOf(type(RefusedException.class))
        .satisfies(e -> {
          assertThat(e.refusal().code()).isEqualTo(RefusalCode.UNREACHABLE);
          assertThat(e.refusal().found()).contains("s0: unreachable", "p0: unreachable");
        });
  }

  @Test
  void theKeepFlagOfASnapshotIsSetAtEachArchive() throws Exception {
    assertThat(servers.points("log0").get(1).explicit()).isTrue();
    servers.stop("a1");
    ServerAnswers<Reply.Done> disabled = keep(false, "a0", "a1");
    assertThat(disabled.done()).containsExactly("a0");
    assertThat(servers.points("log0").get(1).explicit()).isFalse();
    keep(true, "a0");
    assertThat(servers.points("log0").get(1).explicit()).isTrue();
  }
}
