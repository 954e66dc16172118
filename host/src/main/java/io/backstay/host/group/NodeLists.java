package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.model.ActiveHost;
import io.backstay.model.NodeList;
import io.backstay.model.RefusedException;
import io.backstay.model.Signed;
import io.backstay.pki.CertificateFiles;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.UnaryOperator;

/** Signs the catalog's list of nodes with the first host's operator key (rule C17). */
public record NodeLists(Layout layout, GroupFile group) {

  /** This host's node, with the keys that its certificates have now. */
  public NodeList.Node ownNode() throws IOException {
    String name = group.ownNode().orElseThrow().name();
    return new NodeList.Node(
        name,
        false,
        key(name + "-signing"),
        group.temporal().hasOwnCertificate() ? key(Member.TEMPORAL) : "");
  }

  private String key(String certificate) throws IOException {
    Path file = layout.certificates().resolve(certificate + ".crt");
    return PeerUri.key(CertificateFiles.readCertificate(file));
  }

  public Signed sign(NodeList list) throws IOException {
    return OperatorFiles.of(layout).signing().load().sign(Cbor.write(list));
  }

  /** Reads the membership from the leader, never from a copy. */
  public static Membership current(Servers servers)
      throws RefusedException, IOException, InterruptedException {
    return servers
        .ask(Servers.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class)
        .membership();
  }

  /**
   * Changes the list in the catalog. The first change also names this host as the active one.
   *
   * @param change gets the present list, and returns it or the next one
   */
  public void change(Servers servers, UnaryOperator<NodeList> change)
      throws RefusedException, IOException, InterruptedException {
    Membership now = current(servers);
    if (now.active().isEmpty())
      servers.tell(
          Servers.CATALOG,
          new Command.Activate(new ActiveHost(ownNode().name(), 0, group.temporal().external())));
    NodeList present =
        now.list().isPresent() ? now.list().get() : NodeList.of(group.group(), ownNode());
    NodeList next = change.apply(present);
    boolean isSame =
        next.nodes().equals(present.nodes())
            && next.voters() == present.voters()
            && next.authority().equals(present.authority());
    if (!isSame) servers.tell(Servers.CATALOG, new Command.ChangeNodes(sign(next)));
  }

  /**
   * Lists a node's keys. A new node is a spare until 'catalog add' gives it its part; a known one
   * keeps its part.
   */
  public void enrol(Servers servers, NodeList.Node node)
      throws RefusedException, IOException, InterruptedException {
    change(
        servers,
        list ->
            list.with(
                node.withSpare(list.node(node.name()).map(NodeList.Node::spare).orElse(true))));
  }
}
