package io.backstay.host.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.fake.RecordFixtures;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.kit.KitKey;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.GroupHistory;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateRequest;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.TemporalRunClient;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Who may join, over real TLS (rule N3). */
@Timeout(60)
class JoinServiceTest {
  private static final String SECRET = "a-secret";

  @TempDir private Path directory;
  private final List<ServerRecord> written = new CopyOnWriteArrayList<>();
  private Optional<String> unreachable = Optional.empty();
  private GroupLayout layout;
  private GroupConfigFile group;
  private String fingerprint;

  /** A catalog that records its commands, and connections that may fail. */
  private final class FakeCatalog implements GroupController.Connector, ServerRpc {
    @Override
    public ServerRpc serverRpc(GroupConfigFile file) {
      return this;
    }

    @Override
    public TemporalRunClient runClient(GroupConfigFile file) {
      throw new AssertionError("no run is needed");
    }

    @Override
    public X509Certificate fetchCertificate(GroupConfigFile file, ServerRecord server)
        throws IOException {
      if (unreachable.isPresent()) throw new IOException(unreachable.get());
      return CertificateAuthority.open(layout.caDirectory(), group.group(), Env.system())
          .certificate();
    }

    @Override
    public Optional<String> findTakeoverCatalog(GroupConfigFile file) {
      return Optional.empty();
    }

    @Override
    public Reply call(String server, Command command) {
      if (command instanceof Command.WriteServer(ServerRecord record, long _)) {
        written.add(record);
        return new Reply.Done();
      }
      return new Reply.CatalogRecords(
          mark(),
          group.group(),
          group.servers(),
          Map.of(),
          List.of(),
          List.of(),
          List.of(),
          List.of(),
          RevocationList.NONE);
    }

    @Override
    public CatalogView fetchCatalog() {
      return RecordFixtures.catalogView(
          mark(), group.group(), Instant.EPOCH, group.servers(), Map.of(), Map.of(), List.of());
    }

    private CatalogVersion mark() {
      return new CatalogVersion(GroupHistory.initial(Env.system().random()), 1);
    }
  }

  @BeforeEach
  void aHostIsInvited() throws Exception {
    layout = new GroupLayout(directory.resolve("first"));
    GroupStartOptions reached =
        new GroupStartOptions(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Map.of(),
            Map.of(),
            false,
            Optional.of("localhost"),
            HostNetworkConfig.WILDCARD_ADDRESS);
    try (GroupSetup setup = new GroupSetup(layout, Env.system())) {
      group = setup.createOrUpdateFiles(reached);
    }
    KitKey.generateRandom(Env.system().random()).write(layout.directory());
    fingerprint =
        JoinChannel.certificateFingerprint(
            CertificateAuthority.open(layout.caDirectory(), group.group(), Env.system())
                .certificate());
    invite(Duration.ofHours(1));
  }

  private void invite(Duration life) throws IOException {
    new Invitation(
            "h2",
            "h2.example",
            new TreeMap<>(Map.of("a1", Role.ARCHIVE)),
            new TreeMap<>(),
            JoinChannel.sha256(SECRET.getBytes(StandardCharsets.US_ASCII)),
            Env.system().now().plus(life),
            Optional.empty())
        .write(layout);
  }

  /** The answer that a host with these files receives. */
  private JoinResponse ask(String host, String secret, boolean serving) throws Exception {
    Path keys = Files.createDirectories(directory.resolve(host));
    String request = Base64.getEncoder().encodeToString(CertificateRequest.create("a1", keys));
    JoinRequest asked =
        new JoinRequest(
            "h2",
            secret,
            new TreeMap<>(
                Map.of(
                    "a1",
                    new JoinRequest.JoiningServer(request, 17_700, 17_701, Optional.empty()))),
            serving);
    return JoinChannel.call(line(fingerprint), asked);
  }

  private InvitationCode line(String authority) {
    int port = group.hosts().orElseThrow().invitationPort();
    return new InvitationCode("h2", "localhost:" + port, authority, SECRET, List.of("a1"));
  }

  /** Runs the body while the group is listening for invited hosts. */
  private void open(Body body) throws Exception {
    JoinService joinService = new JoinService(layout, new FakeCatalog(), Env.system());
    Thread serving =
        Env.system()
            .startVirtualThread(
                "admission",
                () -> {
                  try {
                    joinService.serve(() -> true);
                  } catch (IOException | InterruptedException e) {
                    throw new AssertionError(e);
                  }
                });
    awaitListener();
    body.run();
    Files.delete(layout.invitationsDirectory().resolve("h2.json"));
    serving.join();
  }

  private void awaitListener() throws InterruptedException {
    while (!isListening()) Env.system().sleep(Duration.ofMillis(20));
  }

  private boolean isListening() {
    int port = group.hosts().orElseThrow().invitationPort();
    try (Socket socket = new Socket("localhost", port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  private interface Body {
    void run() throws Exception;
  }

  private static ErrorCode code(JoinResponse answer) {
    return answer.error().map(ErrorInfo::code).orElseThrow();
  }

  @Test
  void onlyTheFirstKeyGetsACertificateForItsServers() throws Exception {
    open(() -> {
      JoinResponse.HostBootstrap hostBootstrap = ask("h2", SECRET, false).welcome().orElseThrow();
      byte[] pem = hostBootstrap.certificates().get("a1").getBytes(StandardCharsets.US_ASCII);
      assertThat(PeerUri.peer(Pem.parseCertificate(pem, "a1")))
          .isEqualTo(new Peer(group.group(), "a1", Role.ARCHIVE));
      assertThat(ask("h2", SECRET, false).welcome()).as("asked again").isPresent();
      assertThat(code(ask("thief", SECRET, false))).isEqualTo(ErrorCode.NOT_AUTHORISED);
      assertThat(code(ask("h2", "guessed", false))).isEqualTo(ErrorCode.NOT_AUTHORISED);
    });
  }

  @Test
  void theCatalogLearnsOfReachableServers() throws Exception {
    open(() -> {
      unreachable = Optional.of("no route to host");
      assertThat(ask("h2", SECRET, true).unreached()).containsEntry("a1", "no route to host");
      assertThat(written).isEmpty();
      unreachable = Optional.empty();
      assertThat(ask("h2", SECRET, true).unreached()).isEmpty();
      assertThat(written)
          .extracting(ServerRecord::address, ServerRecord::host)
          .containsExactly(tuple("h2.example:17700", "h2"));
    });
  }

  @Test
  void nothingListensWithoutAnInvitation() throws Exception {
    invite(Duration.ZERO);
    new JoinService(layout, new FakeCatalog(), Env.system()).serve(() -> true);
    assertThat(layout.invitationsDirectory()).isEmptyDirectory();
  }

  @Test
  void aHostRevealsItsSecretToNoOtherServer() throws Exception {
    open(() ->
        assertThatThrownBy(() ->
                JoinChannel.call(
                    line("0".repeat(64)), new JoinRequest("h2", SECRET, new TreeMap<>(), false)))
            .isInstanceOf(IOException.class)
            .hasMessageContaining("does not belong to the group"));
  }

  @Test
  void noMessageContainsTheSecret() throws Exception {
    InvitationCode line = line(fingerprint);
    assertThat(InvitationCode.parse(line.encode())).isEqualTo(line);
    assertThat(line.toString()).doesNotContain(SECRET);
    assertThat(new JoinRequest("h2", SECRET, new TreeMap<>(), false).toString())
        .doesNotContain(SECRET);
    assertThatThrownBy(() -> InvitationCode.parse(line.encode().substring(0, 90)))
        .hasMessageContaining("invitation is incomplete");
  }

  @Test
  void theListenerEndsWithTheGroupEvenIfAnInvitationIsOpen() throws Exception {
    new JoinService(layout, new FakeCatalog(), Env.system()).serve(() -> false);

    assertThat(layout.invitationsDirectory().resolve("h2.json")).exists();
  }
}
