package io.backstay.gateway;

import com.fasterxml.jackson.databind.JsonNode;
import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.authority.SignatureVerifier;
import io.backstay.authority.Signer;
import io.backstay.catalog.CatalogService;
import io.backstay.catalog.CatalogSigner;
import io.backstay.client.connection.ClientConnection;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.fake.MemoryDisk;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.RevocationList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.platform.Env;
import io.backstay.platform.ForwardingEnv;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.worker.TemporalRunClient;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Two gateways and a real catalog in this process. All other servers are unreachable. */
public final class GatewayFixture implements ClientConnection, ServerRpc, AutoCloseable {
  private static final String GROUP = "g";
  private static final Peer OPERATOR = new Peer(GROUP, "ann", Role.OPERATOR);

  public final Set<String> removedOperators = ConcurrentHashMap.newKeySet();
  public volatile boolean isCatalogDown;

  /** Runs whenever an operator's signature is checked. */
  public volatile Runnable whileChecking = () -> {};

  /** Supplies the volumes, and answers for servers other than the catalog and the gateways. */
  public volatile Optional<ServerRpc> others = Optional.empty();

  /** Moves the wall clock of all parts. */
  public volatile Duration later = Duration.ZERO;

  private final Env env =
      new ForwardingEnv(Env.system()) {
        @Override
        public Instant now() {
          return super.now().plus(later);
        }
      };
  private final Path directory;
  private final CertificateAuthority ca;
  private final CatalogService fetchCatalog;
  private final Signer operator;
  private final Map<String, Gateway> gateways = new TreeMap<>();

  public GatewayFixture(Path directory) throws Exception {
    this.directory = directory;
    ca = CertificateAuthority.create(directory.resolve("ca"), GROUP, env);
    operator = signer("ann", Role.OPERATOR);
    SignatureVerifier signatureVerifier =
        ca.signatureVerifier()
            .restrictedToOperators(key -> {
              whileChecking.run();
              return !removedOperators.contains(key);
            });
    fetchCatalog =
        new CatalogService(
            GROUP,
            new MemoryDisk().directory("/c0"),
            new CatalogSigner(signer("c0", Role.CATALOG), signatureVerifier),
            env,
            new SimpleMeterRegistry());
    fetchCatalog.start();
    callExpectingSuccess(
        "c0", new Command.WriteServer(new ServerRecord("c0", Role.CATALOG, "h1", "h1:1", ""), 0));
    callExpectingSuccess(
        "c0", new Command.WriteServer(new ServerRecord("a0", Role.ARCHIVE, "h2", "h2:1", ""), 0));
    for (String name : List.of("g0", "g1")) {
      CertificateFiles files = ca.issue(name, Role.GATEWAY, directory);
      KeyPair key =
          new KeyPair(
              Pem.parseCertificate(Files.readAllBytes(files.certificate()), name).getPublicKey(),
              Pem.parsePrivateKey(Files.readAllBytes(files.key()), name));
      callExpectingSuccess(
          "c0",
          new Command.WriteServer(
              new ServerRecord(name, Role.GATEWAY, "h1", "h1:2", "")
                  .withKey(PeerUri.keyHash(key.getPublic())),
              0));
      ConsoleEndpoint address =
          new ConsoleEndpoint(
              "127.0.0.1:0", Optional.of("https://backup.example.org"), Optional.empty());
      gateways.put(
          name,
          new Gateway(
              new Gateway.Context(
                  GROUP,
                  "h1:1",
                  address,
                  as(new Peer(GROUP, name, Role.GATEWAY)),
                  signatureVerifier,
                  key,
                  new SimpleMeterRegistry(),
                  env)));
    }
    for (Gateway gateway : gateways.values()) gateway.start();
  }

  public Signer signer(String name, Role role) throws IOException {
    CertificateFiles files = ca.issueSigningKeyAndCert(name, role, directory);
    return Signer.load(files.key(), files.certificate());
  }

  public SignatureVerifier authority() {
    return ca.signatureVerifier();
  }

  public Gateway gateway(String name) {
    return gateways.get(name);
  }

  public AccessTokenClient console() {
    return new AccessTokenClient(this);
  }

  /** An HTTP response. */
  public record HttpResult(int status, String head, String body) {
    public JsonNode json() {
      try {
        return Cbor.jsonMapper().readTree(body);
      } catch (IOException e) {
        throw new AssertionError("not JSON: " + body, e);
      }
    }

    public String error() {
      return status + " " + json().at("/error/message").asText();
    }
  }

  /** Sends a request over a plain socket, because HTTP clients refuse to send hostile ones. */
  public HttpResult send(String gateway, String line, String body, String... headers)
      throws IOException {
    try (Socket socket = connect(gateway)) {
      List<String> head =
          new ArrayList<>(
              List.of(line + " HTTP/1.1", "Connection: close", "Content-Length: " + body.length()));
      head.addAll(List.of(headers));
      if (head.stream().noneMatch(header -> header.startsWith("Host:")))
        head.add("Host: 127.0.0.1");
      socket
          .getOutputStream()
          .write((String.join("\r\n", head) + "\r\n\r\n" + body).getBytes(StandardCharsets.UTF_8));
      return read(socket);
    }
  }

  /** Reads no further than the declared length; the server may reset the connection after it. */
  private static HttpResult read(Socket socket) throws IOException {
    InputStream in = socket.getInputStream();
    StringBuilder head = new StringBuilder();
    while (head.indexOf("\r\n\r\n") < 0) {
      int next = in.read();
      if (next < 0) throw new IOException("the connection was closed after: " + head);
      head.append((char) next);
    }
    Matcher length = Pattern.compile("Content-Length: (\\d+)").matcher(head);
    byte[] body = in.readNBytes(length.find() ? Integer.parseInt(length.group(1)) : 0);
    return new HttpResult(
        Integer.parseInt(head.substring(9, 12)),
        head.toString(),
        new String(body, StandardCharsets.UTF_8));
  }

  Socket connect(String gateway) throws IOException {
    return new Socket("127.0.0.1", gateways.get(gateway).port());
  }

  private ServerRpc as(Peer peer) {
    return new ServerRpc() {
      @Override
      public Reply call(String server, Command command) throws IOException, InterruptedException {
        try {
          if (List.of("c0", CATALOG).contains(server) && !isCatalogDown)
            return fetchCatalog.handle(peer, command);
          if (gateways.containsKey(server)) return gateways.get(server).handle(peer, command);
          if (others.isPresent()) return others.get().call(server, command);
          throw new UnreachableException(server + " is down", null);
        } catch (BackstayException e) {
          return new Reply.Refused(e.error());
        }
      }

      private volatile Reply.CatalogRecords copy;

      @Override
      public CatalogView fetchCatalog() throws IOException, InterruptedException {
        if (!isCatalogDown || copy == null) copy = records();
        return new CatalogView(
            copy.version(),
            GROUP,
            env.now(),
            copy.servers(),
            others.isPresent() ? others.get().fetchCatalog().volumes() : Map.of(),
            Map.of(),
            others.isPresent() ? others.get().fetchCatalog().reservations() : List.of(),
            List.of(),
            copy.revocations().orElse(RevocationList.NONE),
            isCatalogDown,
            Optional.empty(),
            Optional.empty());
      }
    };
  }

  private Reply.CatalogRecords records() throws IOException {
    try {
      return (Reply.CatalogRecords) fetchCatalog.handle(OPERATOR, new Command.ReadCatalog());
    } catch (BackstayException | InterruptedException e) {
      throw new IOException(e);
    }
  }

  @Override
  public Reply call(String server, Command command) throws IOException, InterruptedException {
    return as(OPERATOR).call(server, command);
  }

  @Override
  public CatalogView fetchCatalog() throws IOException, InterruptedException {
    return as(OPERATOR).fetchCatalog();
  }

  @Override
  public String groupId() {
    return GROUP;
  }

  @Override
  public String firstCatalogNodeName() {
    return "c0";
  }

  @Override
  public ServerRpc serverRpc() {
    return this;
  }

  @Override
  public TemporalRunClient temporalRunClient() throws UnreachableException {
    throw new UnreachableException("no Temporal", null);
  }

  @Override
  public Signer signer() {
    return operator;
  }

  @Override
  public Env env() {
    return env;
  }

  @Override
  public void close() {
    gateways.values().forEach(Gateway::close);
    fetchCatalog.stop();
  }
}
