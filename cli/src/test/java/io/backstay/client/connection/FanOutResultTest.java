package io.backstay.client.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.backstay.activity.FastForwardEnv;
import io.backstay.activity.MemoryServers;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.client.volume.VolumeClient;
import io.backstay.fake.SchemaValidator;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command.SetMergeProtection;
import io.backstay.wire.Reply;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** One command to several servers: {@code kick}, {@code snapshot enable | disable}. */
class FanOutResultTest {
  private final MemoryServers servers = new MemoryServers(new FastForwardEnv());

  @BeforeEach
  void protect() {
    servers.protectLogged("log0", 4);
  }

  private VolumeClient.KickResult kick() throws Exception {
    return new VolumeClient(new FakeClientConnection(servers), null).kick("log0");
  }

  private FanOutResult<Reply.Done> keep(boolean kept, String... archives) throws Exception {
    SetMergeProtection keep = new SetMergeProtection("log0", 1, kept);
    return FanOutResult.callAll(servers, List.of(archives), keep, Reply.Done.class);
  }

  @Test
  void aKickGoesToTheStorageAndTheProxies() throws Exception {
    assertThat(kick().servers()).containsExactly("s0", "p0");
    assertThat(servers.journal()).containsExactly("s0 Kick", "p0 Kick");
  }

  @Test
  void aProxyThatDoesNotKnowTheVolumeHasNothingToSend() throws Exception {
    servers.refuse(
        (server, _) -> server.equals("p0"), ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "no log0"));
    assertThat(kick().notDone()).isEmpty();
    servers.refuse(
        (server, _) -> server.equals("s0"), ErrorInfo.of(ErrorCode.UNKNOWN_VOLUME, "no log0"));
    assertThat(kick().notDone())
        .extracting(FanOutResult.ServerFailure::server)
        .containsExactly("s0");
  }

  @Test
  void unreachableServersAreNamedAndTheOthersExecuteTheCommand() throws Exception {
    servers.stop("p0");
    VolumeClient.KickResult kicked = kick();
    assertThat(kicked.servers()).containsExactly("s0");
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    PrintStream to = new PrintStream(err, true, StandardCharsets.UTF_8);
    assertThat(
            PartialResultWarning.reportFailedServers(
                new Output(to, to, OutputFormat.TEXT), kicked.notDone(), "kick log0"))
        .isEqualTo(CommandError.EXIT_PARTIAL);
    assertThat(err.toString(StandardCharsets.UTF_8))
        .contains("[unreachable, exit 3]", "p0: unreachable, p0 at h:9: connection refused");

    assertThat(SchemaValidator.of("kick").violations(Cbor.jsonMapper().valueToTree(kicked)))
        .isEmpty();
  }

  @Test
  void aPartialListHasTheCodeOfTheError() throws Exception {
    servers.refuse(
        (server, _) -> server.equals("a0"), ErrorInfo.of(ErrorCode.NOT_AUTHORISED, "no"));
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    PrintStream to = new PrintStream(err, true, StandardCharsets.UTF_8);

    PartialResultWarning.reportFailedServers(
        new Output(to, to, OutputFormat.TEXT), keep(true, "a0").toPartialResult(List.of()), "list");

    assertThat(err.toString(StandardCharsets.UTF_8)).contains("[not-authorised, exit 3]");
  }

  @Test
  void theCommandIsRefusedIfNoServerExecutesIt() throws Exception {
    servers.stop("s0");
    servers.stop("p0");
    assertThatThrownBy(this::kick)
        .asInstanceOf(type(BackstayException.class))
        .satisfies(e -> {
          assertThat(e.error().code()).isEqualTo(ErrorCode.UNREACHABLE);
          assertThat(e.error().found()).contains("s0: unreachable", "p0: unreachable");
        });
  }

  @Test
  void theKeepFlagOfASnapshotIsSetAtEachArchive() throws Exception {
    assertThat(servers.points("log0").get(1).explicit()).isTrue();
    servers.stop("a1");
    FanOutResult<Reply.Done> disabled = keep(false, "a0", "a1");
    assertThat(disabled.succeededServers()).containsExactly("a0");
    assertThat(servers.points("log0").get(1).explicit()).isFalse();
    keep(true, "a0");
    assertThat(servers.points("log0").get(1).explicit()).isTrue();
  }
}
