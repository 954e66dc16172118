package io.backstay.host.join;

import io.backstay.authority.PeerUri;
import io.backstay.authority.Pem;
import io.backstay.host.bucket.BucketSetup;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Operators;
import io.backstay.host.kit.KitKey;
import io.backstay.host.kit.RecoveryKit;
import io.backstay.host.supervisor.Group;
import io.backstay.model.Bytes;
import io.backstay.model.NodeList;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.pki.CertificateAuthority;
import io.backstay.seam.Time;
import io.backstay.wire.Command;
import io.backstay.wire.NodeFacts;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Distributes files that only the first host can create (rule N5). Servers on other hosts get the
 * newest recovery kit, and a new certificate halfway through the old one's lifetime. All servers
 * also get the newest operator list, and archives the settings of their buckets. Unreachable
 * servers are retried in the next round.
 */
public final class Upkeep {
  private static final Logger LOG = LoggerFactory.getLogger(Upkeep.class);

  private static final int BUCKET_TRIES_MAX = 6;
  private static final Duration BUCKET_RETRY = Duration.ofSeconds(5);

  private final Layout layout;
  private final Group.Opening connection;
  private final Time time;

  public Upkeep(Layout layout, Group.Opening connection, Time time) {
    this.layout = layout;
    this.connection = connection;
    this.time = time;
  }

  public void run() throws IOException, InterruptedException {
    GroupFile group = GroupFile.read(layout);
    CertificateAuthority authority =
        CertificateAuthority.open(layout.authority(), group.group(), time);
    Optional<KitKey> key = KitKey.read(layout.directory());
    Optional<Bytes> kit = Optional.empty();
    if (key.isPresent())
      kit =
          Optional.of(
              Bytes.of(
                  RecoveryKit.of(layout.directory(), time.now())
                      .encrypted(key.get(), time.random())));
    Optional<Signed> operators = new Operators(layout).signed();
    Servers servers = connection.servers(group);
    for (ServerRecord server : servers.catalog().servers()) {
      try {
        if (operators.isPresent())
          send(servers, server, new Command.ChangeOperators(operators.get()));
        if (group.has(server.name())) continue;
        Optional<X509Certificate> next = authority.next(connection.certificate(group, server));
        if (next.isPresent())
          send(servers, server, new Command.RenewCertificate(Bytes.of(Pem.of(next.get()))));
        if (server.role() == Role.CATALOG) renewTemporal(servers, server, authority);
        // A gateway faces the network, and a stolen kit allows guessing the passphrase offline.
        if (kit.isPresent() && server.role() != Role.GATEWAY)
          send(servers, server, new Command.KeepKit(kit.get()));
      } catch (IOException e) {
        LOG.warn("{} on {} is unreachable: {}", server.name(), server.node(), e.getMessage());
      } catch (RefusedException e) {
        LOG.error("{} on {}: {}", server.name(), server.node(), e.refusal());
      }
    }
    // The supervisor starts this when the group changes, so a new archive may still be starting.
    BucketSetup buckets = new BucketSetup(layout, servers, time);
    for (int tries = 1; !buckets.share().isEmpty() && tries < BUCKET_TRIES_MAX; tries++)
      time.sleep(BUCKET_RETRY);
  }

  /** The node supplies the old certificate, so check that it is ours and has the listed key. */
  private static void renewTemporal(
      Servers servers, ServerRecord node, CertificateAuthority authority)
      throws IOException, InterruptedException, RefusedException {
    Optional<String> listed =
        servers
            .catalog()
            .nodes()
            .flatMap(list -> list.node(node.name()))
            .map(NodeList.Node::temporalKey);
    Optional<Bytes> pem =
        servers
            .ask(node.name(), new Command.DescribeNode(true), NodeFacts.class)
            .details()
            .flatMap(NodeFacts.Details::temporalCertificate);
    if (pem.isEmpty()) return;
    X509Certificate old =
        Pem.certificate(pem.get().toArray(), "the certificate of Temporal on " + node.node());
    if (!listed.equals(Optional.of(PeerUri.key(old)))) return;
    try {
      old.verify(authority.certificate().getPublicKey());
    } catch (GeneralSecurityException e) {
      throw new IOException("its certificate for Temporal is not from this group", e);
    }
    Optional<X509Certificate> next = authority.next(old);
    if (next.isPresent())
      send(servers, node, new Command.RenewCertificate(Bytes.of(Pem.of(next.get()))));
  }

  private static void send(Servers servers, ServerRecord server, Command command)
      throws IOException, InterruptedException, RefusedException {
    servers.tell(server.name(), command);
    LOG.info("{} got its {}", server.name(), command.getClass().getSimpleName());
  }
}
