package io.backstay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.backstay.authority.Signer;
import io.backstay.fake.MemoryDisk;
import io.backstay.fake.RecordFixtures;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.GroupHistory;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogDigest;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A server with its real network and endpoint. Only its disk is in memory. */
@Timeout(60)
class ServerProcessTest {
  @TempDir private Path directory;
  private final HttpClient http = HttpClient.newHttpClient();
  private final CountDownLatch mayStart = new CountDownLatch(1);
  private final CompletableFuture<Void> stoppedRole = new CompletableFuture<>();
  private CertificateAuthority ca;
  private Signer signer;
  private ServerProcess catalog;

  /** A catalog whose only record is its own. */
  private final class SingleRecordCatalog implements RoleService {
    @Override
    public void start() throws InterruptedException {
      mayStart.await();
    }

    @Override
    public Reply handle(Peer peer, Command command) throws BackstayException {
      if (!(command instanceof Command.ReadCatalog)) {
        throw ErrorCode.UNSUPPORTED.exception("only that");
      }
      ServerRecord self = new ServerRecord("c0", Role.CATALOG, "n0", "127.0.0.1:1", "");
      Reply.CatalogRecords records =
          RecordFixtures.catalogRecords(
              new CatalogVersion(new GroupHistory("0000000a", List.of()), 1),
              "home",
              List.of(self),
              List.of(),
              List.of());
      return records.withProof(signer.sign(Cbor.write(CatalogDigest.of(records))));
    }

    @Override
    public void stop() {
      stoppedRole.complete(null);
    }
  }

  @BeforeEach
  void openTheCatalog() throws Exception {
    ca = CertificateAuthority.create(directory, "home", Env.system());
    CertificateFiles signing = ca.issueSigningKeyAndCert("c0", Role.CATALOG, directory);
    signer = Signer.load(signing.key(), signing.certificate());
    catalog = open("c0", Role.CATALOG, "127.0.0.1:1");
  }

  @AfterEach
  void close() {
    mayStart.countDown();
    catalog.close();
  }

  @Test
  void aServerIsReadyOnlyWhenItsRoleHasStarted() throws Exception {
    CompletableFuture<String> serving = serve();
    assertThat(get("/health").statusCode()).isEqualTo(200);
    assertThat(get("/ready").statusCode()).isEqualTo(503);
    assertThat(get("/ready").body()).contains("STARTING");

    mayStart.countDown();
    serving.get();
    assertThat(get("/ready").statusCode()).isEqualTo(200);
    assertThat(get("/ready").body()).contains("SERVING");
  }

  @Test
  void aServerIsReachedByNameOverTls() throws Exception {
    mayStart.countDown();
    String address = serve().get();
    try (ServerProcess storage = open("s0", Role.STORAGE, address)) {
      Reply reply = storage.serverClient().call("c0", new Command.DescribeServer());
      assertThat(reply).isInstanceOf(Reply.ServerInfo.class);
      Reply.ServerInfo info = (Reply.ServerInfo) reply;
      assertThat(info.name()).isEqualTo("c0");
      assertThat(info.role()).isEqualTo(Role.CATALOG);
      assertThat(info.pid()).isEqualTo(ProcessHandle.current().pid());
      assertThat(info.software()).isEqualTo("backstay test");
      assertThat(storage.serverClient().fetchCatalog().version().revision()).isEqualTo(1);
      assertThat(storage.serverClient().call("c0", new Command.Unknown()))
          .isInstanceOf(Reply.Refused.class);
    }
  }

  @Test
  void metricsShowTheStateOfTheProcess() throws Exception {
    mayStart.countDown();
    String address = serve().get();
    try (ServerProcess storage = open("s0", Role.STORAGE, address)) {
      storage.serverClient().fetchCatalog();
      String metrics = get("/metrics").body();
      assertThat(metrics)
          .contains(
              "backstay_certificate_days_left{group=\"home\",role=\"catalog\",server=\"c0\"} 36")
          .contains("process_resident_memory_bytes{")
          .contains("backstay_conversations{group=\"home\",role=\"catalog\",server=\"c0\"} 1.0")
          .contains("backstay_commands_seconds_count{command=\"ReadCatalog\"")
          .contains("jvm_memory_used_bytes{")
          .contains("jvm_buffer_memory_used_bytes{");
    }
    assertThat(get("/elsewhere").statusCode()).isEqualTo(404);
  }

  @Test
  void aServerShutsDownCleanly() throws Exception {
    mayStart.countDown();
    String address = serve().get();
    try (ServerProcess storage = open("s0", Role.STORAGE, address)) {
      storage.serverClient().fetchCatalog();
      catalog.close();
      catalog.close();
      catalog.awaitStop();
      stoppedRole.get();
      assertThatThrownBy(() -> storage.dialer().dial("c0", address))
          .hasMessageContainingAll("c0", address);
    }
    assertThatThrownBy(() -> get("/health")).isInstanceOf(IOException.class);
  }

  @Test
  void aMissingFileIsNamed() {
    assertThatThrownBy(() ->
            ServerProcess.open(
                config("x0", Role.STORAGE, "127.0.0.1:1", directory.resolve("no.crt")),
                "backstay test",
                new MemoryDisk().directory("/s"),
                Env.system()))
        .hasMessageContaining("no.crt");
  }

  private CompletableFuture<String> serve() {
    CompletableFuture<String> serving = new CompletableFuture<>();
    Env.system()
        .startVirtualThread(
            "serve",
            () -> {
              try {
                serving.complete(catalog.serve(new SingleRecordCatalog()));
              } catch (IOException | InterruptedException | BackstayException e) {
                serving.completeExceptionally(e);
              }
            });
    return serving;
  }

  private HttpResponse<String> get(String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://" + catalog.metricsAddress().orElseThrow() + path);
    return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
  }

  private ServerProcess open(String name, Role role, String catalogAddress) throws IOException {
    CertificateFiles files = ca.issue(name, role, directory);
    return ServerProcess.open(
        config(name, role, catalogAddress, files.certificate()),
        "backstay test",
        new MemoryDisk().directory("/" + name),
        Env.system());
  }

  private ServerConfig config(String name, Role role, String catalogAddress, Path certificate) {
    return new ServerConfig(
        "home",
        name,
        role,
        "n0",
        "127.0.0.1:0",
        Optional.of("127.0.0.1:0"),
        catalogAddress,
        directory.toString(),
        certificate.toString(),
        directory.resolve(name + ".key").toString(),
        ca.certificateFile().toString(),
        List.of(),
        List.of("/"),
        Optional.empty(),
        ServerConfig.TransferLimits.DEFAULT,
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }
}
