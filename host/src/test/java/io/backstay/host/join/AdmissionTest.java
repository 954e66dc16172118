package io.backstay.host.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupOptions;
import io.backstay.host.group.Hosts;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Setup;
import io.backstay.host.kit.KitKey;
import io.backstay.host.supervisor.Group;
import io.backstay.model.CatalogMark;
import io.backstay.model.History;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.Revocations;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateRequest;
import io.backstay.seam.Time;
import io.backstay.twin.Brief;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.worker.Runs;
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
class AdmissionTest {
  private static final String SECRET = "a-secret";

  @TempDir private Path directory;
  private final List<ServerRecord> written = new CopyOnWriteArrayList<>();
  private Optional<String> unreachable = Optional.empty();
  private Layout layout;
  private GroupFile group;
  private String fingerprint;

  /** A catalog that records its commands, and connections that may fail. */
  private final class Catalog implements Group.Opening, Servers {
    @Override
    public Servers servers(GroupFile file) {
      return this;
    }

    @Override
    public Runs runs(GroupFile file) {
      throw new AssertionError("no run is needed");
    }

    @Override
    public X509Certificate certificate(GroupFile file, ServerRecord server) throws IOException {
      if (unreachable.isPresent()) throw new IOException(unreachable.get());
      return CertificateAuthority.open(layout.authority(), group.group(), Time.system())
          .certificate();
    }

    @Override
    public Optional<String> otherCatalog(GroupFile file) {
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
          Revocations.NONE);
    }

    @Override
    public CatalogView catalog() {
      return Brief.catalogView(
          mark(), group.group(), Instant.EPOCH, group.servers(), Map.of(), Map.of(), List.of());
    }

    private CatalogMark mark() {
      return new CatalogMark(History.first(Time.system().random()), 1);
    }
  }

  @BeforeEach
  void aHostIsInvited() throws Exception {
    layout = new Layout(directory.resolve("first"));
    GroupOptions reached =
        new GroupOptions(
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Map.of(),
            Map.of(),
            false,
            Optional.of("localhost"),
            Hosts.EVERYWHERE);
    try (Setup setup = new Setup(layout, Time.system())) {
      group = setup.make(reached);
    }
    KitKey.withoutPassphrase(Time.system().random()).write(layout.directory());
    fingerprint =
        JoinChannel.fingerprint(
            CertificateAuthority.open(layout.authority(), group.group(), Time.system())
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
            Time.system().now().plus(life),
            Optional.empty())
        .write(layout);
  }

  /** The answer that a host with these files receives. */
  private JoinAnswer ask(String host, String secret, boolean serving) throws Exception {
    Path keys = Files.createDirectories(directory.resolve(host));
    String request = Base64.getEncoder().encodeToString(CertificateRequest.of("a1", keys));
    JoinRequest asked =
        new JoinRequest(
            "h2",
            secret,
            new TreeMap<>(
                Map.of("a1", new JoinRequest.Server(request, 17_700, 17_701, Optional.empty()))),
            serving);
    return JoinChannel.ask(line(fingerprint), asked);
  }

  private InvitationLine line(String authority) {
    int port = group.hosts().orElseThrow().invitationPort();
    return new InvitationLine("h2", "localhost:" + port, authority, SECRET, List.of("a1"));
  }

  /** Runs the body while the group is listening for invited hosts. */
  private void open(Body body) throws Exception {
    Admission admission = new Admission(layout, new Catalog(), Time.system());
    Thread serving =
        Time.system()
            .fork(
                "admission",
                () -> {
                  try {
                    admission.serve(() -> true);
                  } catch (IOException | InterruptedException e) {
                    throw new AssertionError(e);
                  }
                });
    awaitListener();
    body.run();
    Files.delete(layout.invitations().resolve("h2.json"));
    serving.join();
  }

  private void awaitListener() throws InterruptedException {
    while (!isListening()) Time.system().sleep(Duration.ofMillis(20));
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

  private static RefusalCode code(JoinAnswer answer) {
    return answer.refusal().map(Refusal::code).orElseThrow();
  }

  @Test
  void onlyTheFirstKeyGetsACertificateForItsServers() throws Exception {
    open(() -> {
      JoinAnswer.Welcome welcome = ask("h2", SECRET, false).welcome().orElseThrow();
      byte[] pem = welcome.certificates().get("a1").getBytes(StandardCharsets.US_ASCII);
      assertThat(PeerUri.peer(Pem.certificate(pem, "a1")))
          .isEqualTo(new Peer(group.group(), "a1", Role.ARCHIVE));
      assertThat(ask("h2", SECRET, false).welcome()).as("asked again").isPresent();
      assertThat(code(ask("thief", SECRET, false))).isEqualTo(RefusalCode.NOT_AUTHORISED);
      assertThat(code(ask("h2", "guessed", false))).isEqualTo(RefusalCode.NOT_AUTHORISED);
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
          .extracting(ServerRecord::address, ServerRecord::node)
          .containsExactly(tuple("h2.example:17700", "h2"));
    });
  }

  @Test
  void nothingListensWithoutAnInvitation() throws Exception {
    invite(Duration.ZERO);
    new Admission(layout, new Catalog(), Time.system()).serve(() -> true);
    assertThat(layout.invitations()).isEmptyDirectory();
  }

  @Test
  void aHostRevealsItsSecretToNoOtherServer() throws Exception {
    open(() ->
        assertThatThrownBy(() ->
                JoinChannel.ask(
                    line("0".repeat(64)), new JoinRequest("h2", SECRET, new TreeMap<>(), false)))
            .isInstanceOf(IOException.class)
            .hasMessageContaining("does not belong to the group"));
  }

  @Test
  void noMessageContainsTheSecret() throws Exception {
    InvitationLine line = line(fingerprint);
    assertThat(InvitationLine.parse(line.text())).isEqualTo(line);
    assertThat(line.toString()).doesNotContain(SECRET);
    assertThat(new JoinRequest("h2", SECRET, new TreeMap<>(), false).toString())
        .doesNotContain(SECRET);
    assertThatThrownBy(() -> InvitationLine.parse(line.text().substring(0, 90)))
        .hasMessageContaining("invitation is incomplete");
  }

  @Test
  void theListenerEndsWithTheGroupEvenIfAnInvitationIsOpen() throws Exception {
    new Admission(layout, new Catalog(), Time.system()).serve(() -> false);

    assertThat(layout.invitations().resolve("h2.json")).exists();
  }
}
