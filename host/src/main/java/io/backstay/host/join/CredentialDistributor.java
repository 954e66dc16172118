package io.backstay.host.join;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.host.bucket.BucketAdmin;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.OperatorStore;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.GroupController;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.pki.CertificateAuthority;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Distributes files that only the first host can create. Servers on other hosts get the newest
 * recovery kit, and a new certificate halfway through the old one's lifetime. All servers also get
 * the newest operator list, and archives the settings of their buckets. Unreachable servers are
 * retried in the next round.
 */
public final class CredentialDistributor {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialDistributor.class);

  private static final int BUCKET_TRIES_MAX = 6;
  private static final Duration BUCKET_RETRY = Duration.ofSeconds(5);

  private final GroupLayout layout;
  private final GroupController.Connector connection;
  private final Env env;

  public CredentialDistributor(GroupLayout layout, GroupController.Connector connection, Env env) {
    this.layout = layout;
    this.connection = connection;
    this.env = env;
  }

  public void run() throws IOException, InterruptedException {
    GroupConfigFile group = GroupConfigFile.read(layout);
    CertificateAuthority authority =
        CertificateAuthority.open(layout.caDirectory(), group.group(), env);
    Optional<KitKey> key = KitKey.read(layout.directory());
    Optional<Bytes> kit = Optional.empty();
    if (key.isPresent())
      kit =
          Optional.of(
              Bytes.of(
                  RecoveryKit.fromGroupDirectory(layout.directory(), env.now())
                      .encrypt(key.get(), env.random())));
    Optional<SignedContent> operators = new OperatorStore(layout).readSigned();
    ServerRpc servers = connection.serverRpc(group);
    for (ServerRecord server : servers.fetchCatalog().servers()) {
      try {
        if (operators.isPresent())
          send(servers, server, new Command.ChangeOperators(operators.get()));
        if (group.hasLocalServer(server.name())) continue;
        Optional<X509Certificate> next =
            authority.reissueIfDue(connection.fetchCertificate(group, server));
        if (next.isPresent())
          send(servers, server, new Command.RenewCertificate(Bytes.of(Pem.encode(next.get()))));
        if (server.role() == Role.CATALOG) renewTemporal(servers, server, authority);
        // A gateway faces the network, and a stolen kit allows guessing the passphrase offline.
        if (kit.isPresent() && server.role() != Role.GATEWAY)
          send(servers, server, new Command.StoreRecoveryKit(kit.get()));
      } catch (IOException e) {
        LOG.warn("{} on {} is unreachable: {}", server.name(), server.host(), e.getMessage());
      } catch (BackstayException e) {
        LOG.error("{} on {}: {}", server.name(), server.host(), e.error());
      }
    }
    // The supervisor starts this when the group changes, so a new archive may still be starting.
    BucketAdmin buckets = new BucketAdmin(layout, servers, env);
    for (int tries = 1;
        !buckets.distributeSettings().isEmpty() && tries < BUCKET_TRIES_MAX;
        tries++) env.sleep(BUCKET_RETRY);
  }

  /** The node supplies the old certificate, so check that it is ours and has the listed key. */
  private static void renewTemporal(
      ServerRpc servers, ServerRecord node, CertificateAuthority authority)
      throws IOException, InterruptedException, BackstayException {
    Optional<String> listed =
        servers
            .fetchCatalog()
            .nodes()
            .flatMap(list -> list.node(node.name()))
            .map(CatalogNodeList.Node::temporalKey);
    Optional<Bytes> pem =
        servers
            .query(node.name(), new Command.DescribeCatalogNode(true), CatalogNodeInfo.class)
            .details()
            .flatMap(CatalogNodeInfo.Details::temporalCertificate);
    if (pem.isEmpty()) return;
    X509Certificate old =
        Pem.parseCertificate(pem.get().toArray(), "the certificate of Temporal on " + node.host());
    if (!listed.equals(Optional.of(PeerUri.keyHash(old)))) return;
    try {
      old.verify(authority.certificate().getPublicKey());
    } catch (GeneralSecurityException e) {
      throw new IOException("its certificate for Temporal is not from this group", e);
    }
    Optional<X509Certificate> next = authority.reissueIfDue(old);
    if (next.isPresent())
      send(servers, node, new Command.RenewCertificate(Bytes.of(Pem.encode(next.get()))));
  }

  private static void send(ServerRpc servers, ServerRecord server, Command command)
      throws IOException, InterruptedException, BackstayException {
    servers.callExpectingSuccess(server.name(), command);
    LOG.info("{} got its {}", server.name(), command.getClass().getSimpleName());
  }
}
