package io.backstay.host.join;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.host.group.CatalogNodeListEditor;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.group.InvitationMisuseStore;
import io.backstay.host.group.OperatorStore;
import io.backstay.host.group.ProcessSpec;
import io.backstay.host.kit.ArchiveKeyStore;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateRequest;
import io.backstay.platform.Env;
import io.backstay.server.OperatorKeyStore;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.worker.TemporalClientConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Admits invited hosts to the group. A host first requests certificates for its servers. Once the
 * servers are running, it requests a connection test, and only then are they added to the catalog.
 * Both requests are idempotent.
 */
public final class JoinService {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
  private static final String SIGNING = "-signing";
  private static final Logger LOG = LoggerFactory.getLogger(JoinService.class);

  private final GroupLayout layout;
  private final GroupController.Connector connection;
  private final Env env;

  public JoinService(GroupLayout layout, GroupController.Connector connection, Env env) {
    this.layout = layout;
    this.connection = connection;
    this.env = env;
  }

  /** Serves join requests until no invitations remain or the group is stopped. */
  public void serve(BooleanSupplier isGroupRunning) throws IOException, InterruptedException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    HostNetworkConfig hosts = group.hosts().orElseThrow();
    Path certificates = layout.certificatesDirectory();
    String catalog = group.firstHostCatalogNode().name();
    try (JoinListener listener =
        new JoinListener(
            new HostPort(hosts.listen(), hosts.invitationPort()),
            JoinChannel.serverContext(
                certificates.resolve(catalog + ".crt"),
                certificates.resolve(catalog + ".key"),
                layout.caDirectory().resolve("ca.crt")),
            this::handle,
            env)) {
      LOG.info("invited hosts can join on port {}", listener.port());
      while (isGroupRunning.getAsBoolean() && !Invitation.listValid(layout, env.now()).isEmpty())
        env.sleep(POLL_INTERVAL);
    }
  }

  /** Handles one request at a time, so that an invitation is never bound to two keys. */
  private synchronized JoinResponse handle(JoinRequest request) {
    try {
      return admit(request);
    } catch (BackstayException e) {
      return JoinResponse.refused(e.error());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return JoinResponse.refused(ErrorInfo.of(ErrorCode.CANCELLED, "the first host is stopping"));
    } catch (IOException | RuntimeException e) {
      LOG.error("{}: failed", request, e);
      return JoinResponse.refused(
          ErrorInfo.of(ErrorCode.SERVER_FAILED, "the first host could not process the request")
              .found(String.valueOf(e.getMessage()))
              .next("on the first host, see %s".formatted(layout.logFile("invitations"))));
    }
  }

  private JoinResponse admit(JoinRequest request)
      throws BackstayException, IOException, InterruptedException {
    Invitation invitation = invitation(request);
    Map<String, PublicKey> keys = keys(invitation, request);
    invitation = bindInvitation(invitation, keys);
    GroupConfigFile group = GroupConfigFile.read(layout);
    List<ServerRecord> own = records(invitation, request);
    if (!request.serving()) {
      LOG.info("{}: certificates for {}", invitation.host(), keys.keySet());
      return JoinResponse.welcome(welcome(group, invitation, keys, own));
    }
    Map<String, String> unreached = unreachableServers(group, own);
    if (unreached.isEmpty()) {
      ServerRpc servers = connection.serverRpc(group);
      for (ServerRecord server : own)
        write(servers, server.withKey(PeerUri.keyHash(keys.get(server.name()))));
      for (ServerRecord node : own)
        if (node.role() == Role.CATALOG)
          new CatalogNodeListEditor(layout, group)
              .enrol(
                  servers,
                  new CatalogNodeList.Node(
                      node.name(),
                      true,
                      PeerUri.keyHash(keys.get(node.name() + SIGNING)),
                      PeerUri.keyHash(keys.get(ProcessSpec.TEMPORAL))));
      // Cache the catalog, so that this host can find its successor after a takeover.
      connection.serverRpc(group).fetchCatalog();
      invitation.withGracePeriod(env.now()).write(layout);
      LOG.info("{} joined with {}", invitation.host(), keys.keySet());
    }
    return JoinResponse.ofConnectivityCheck(unreached);
  }

  /** Does not tell unknown callers which hosts are invited. */
  private Invitation invitation(JoinRequest request) throws BackstayException, IOException {
    String shown = JoinChannel.sha256(request.secret().getBytes(StandardCharsets.US_ASCII));
    return Invitation.find(layout, request.host())
        .filter(invitation -> invitation.isValid(env.now()))
        .filter(invitation ->
            MessageDigest.isEqual(
                invitation.secret().getBytes(StandardCharsets.US_ASCII),
                shown.getBytes(StandardCharsets.US_ASCII)))
        .orElseThrow(() -> refusedError("this invitation is unknown or has expired"));
  }

  private static BackstayException refusedError(String message) {
    return ErrorCode.NOT_AUTHORISED
        .exception(message)
        .attempted("join the group")
        .next("on the first host, create a new invitation: backstay host invite HOST");
  }

  private static Map<String, PublicKey> keys(Invitation invitation, JoinRequest request)
      throws BackstayException, IOException {
    if (!invitation.servers().keySet().equals(request.servers().keySet()))
      throw refusedError("this invitation was issued for a different set of servers");
    Map<String, PublicKey> keys = new TreeMap<>();
    for (var server : request.servers().entrySet()) {
      keys.put(server.getKey(), key(server.getValue().request()));
      if (invitation.servers().get(server.getKey()) != Role.CATALOG) continue;
      JoinRequest.NodeCertificateRequests node =
          server
              .getValue()
              .node()
              .orElseThrow(() -> refusedError("a catalog node needs a signing key"));
      keys.put(server.getKey() + SIGNING, key(node.signing()));
      keys.put(ProcessSpec.TEMPORAL, key(node.temporal()));
    }
    return keys;
  }

  private static PublicKey key(String request) throws IOException {
    return CertificateRequest.verifiedPublicKey(Base64.getDecoder().decode(request));
  }

  private static X509Certificate certify(
      CertificateAuthority authority, Invitation invitation, String name, PublicKey key)
      throws IOException {
    if (name.equals(ProcessSpec.TEMPORAL))
      return authority.certifyTlsKey(name, Role.OPERATOR, key, TemporalClientConfig.SERVER_NAME);
    if (name.endsWith(SIGNING))
      return authority.certifySigningKey(name.substring(0, name.length() - SIGNING.length()), key);
    return authority.certifyTlsKey(name, invitation.servers().get(name), key, invitation.address());
  }

  /**
   * Binds the invitation to the first keys that use it. Any other key is treated as an impostor.
   */
  private Invitation bindInvitation(Invitation invitation, Map<String, PublicKey> keys)
      throws BackstayException, IOException {
    String shown =
        JoinChannel.sha256(
            keys.values().stream().map(PublicKey::getEncoded).toArray(byte[][]::new));
    if (invitation.key().isEmpty()) {
      Invitation bound = invitation.withBoundKey(shown);
      bound.write(layout);
      return bound;
    }
    if (invitation.key().get().equals(shown)) return invitation;
    LOG.error(
        "SOMEONE ELSE used the invitation for {} with a different key. If that was not you,"
            + " remove the host: backstay host remove {}",
        invitation.host(),
        invitation.host());
    new InvitationMisuseStore(layout).add(invitation.host());
    throw refusedError("this invitation was already used with a different key");
  }

  private static List<ServerRecord> records(Invitation invitation, JoinRequest request) {
    List<ServerRecord> records = new ArrayList<>();
    for (Map.Entry<String, Role> server : invitation.servers().entrySet()) {
      JoinRequest.JoiningServer ports = request.servers().get(server.getKey());
      records.add(
          new ServerRecord(
                  server.getKey(),
                  server.getValue(),
                  invitation.host(),
                  new HostPort(invitation.address(), ports.port()).toString(),
                  GroupConfigFile.LOOPBACK + ports.metricsPort())
              .withLabels(invitation.labels()));
    }
    return records;
  }

  private JoinResponse.HostBootstrap welcome(
      GroupConfigFile group,
      Invitation invitation,
      Map<String, PublicKey> keys,
      List<ServerRecord> own)
      throws IOException, InterruptedException, BackstayException {
    CertificateAuthority authority =
        CertificateAuthority.open(layout.caDirectory(), group.group(), env);
    Map<String, String> certificates = new TreeMap<>();
    for (var key : keys.entrySet())
      certificates.put(
          key.getKey(),
          text(Pem.encode(certify(authority, invitation, key.getKey(), key.getValue()))));
    KitKey kitKey = KitKey.read(layout.directory()).orElseThrow();
    return new JoinResponse.HostBootstrap(
        group.group(),
        group.temporal().forRemoteHost(),
        group.test(),
        text(Pem.encode(authority.certificate())),
        group.temporal().cluster().isPresent()
            ? Optional.of(Files.readString(layout.temporalClusterCaFile()))
            : Optional.empty(),
        group.firstHostCatalogNode(),
        certificates,
        own,
        connection.serverRpc(group).fetchCatalog().servers().stream()
            .filter(server -> !keys.containsKey(server.name()))
            .toList(),
        Base64.getEncoder()
            .encodeToString(
                RecoveryKit.fromGroupDirectory(layout.directory(), env.now())
                    .encrypt(kitKey, env.random())),
        OperatorKeyStore.toKeyFileLines(new OperatorStore(layout).list(group.group())),
        new ArchiveKeyStore(layout.directory()).exportKeys(invitation.servers().keySet()));
  }

  private static String text(byte[] pem) {
    return new String(pem, StandardCharsets.US_ASCII);
  }

  private Map<String, String> unreachableServers(GroupConfigFile group, List<ServerRecord> own)
      throws InterruptedException {
    Map<String, String> unreached = new TreeMap<>();
    for (ServerRecord server : own) {
      try {
        connection.requireReachable(group, server);
      } catch (IOException e) {
        unreached.put(server.name(), String.valueOf(e.getMessage()));
      }
    }
    return unreached;
  }

  private static void write(ServerRpc servers, ServerRecord joined)
      throws IOException, InterruptedException, BackstayException {
    Reply.CatalogRecords records =
        servers.query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class);
    Optional<ServerRecord> former = records.findServer(joined.name());
    // A host that is invited again keeps its labels, unless the invitation specifies labels. Its
    // new
    // servers get those of its other servers.
    ServerRecord server =
        former
            .or(() ->
                records.servers().stream()
                    .filter(other -> other.host().equals(joined.host()))
                    .findFirst())
            .filter(_ -> joined.labels().isEmpty())
            .map(serverRecord -> joined.withLabels(serverRecord.labels()))
            .orElse(joined);
    if (former.equals(Optional.of(server))) return;
    long version = records.serverVersions().getOrDefault(server.name(), 0L);
    servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.WriteServer(server, version));
  }
}
