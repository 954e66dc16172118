package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.SignedContent;
import io.backstay.pki.CertificateFiles;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Membership;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.UnaryOperator;

/** Signs the catalog's list of nodes with the first host's operator key. */
public final class CatalogNodeListEditor {
  private final GroupLayout layout;
  private final GroupConfigFile group;

  public CatalogNodeListEditor(GroupLayout layout, GroupConfigFile group) {
    this.layout = layout;
    this.group = group;
  }

  /** This host's node, with the keys that its certificates have now. */
  public CatalogNodeList.Node localNode() throws IOException {
    String name = group.localCatalogNode().orElseThrow().name();
    return new CatalogNodeList.Node(
        name,
        false,
        key(name + "-signing"),
        group.temporal().usesGroupCertificate() ? key(ProcessSpec.TEMPORAL) : "");
  }

  private String key(String certificate) throws IOException {
    Path file = layout.certificatesDirectory().resolve(certificate + ".crt");
    return PeerUri.keyHash(CertificateFiles.readCertificate(file));
  }

  public SignedContent sign(CatalogNodeList list) throws IOException {
    return OperatorCredentials.ofFirstHostOperator(layout).signing().load().sign(Cbor.write(list));
  }

  /** Reads the membership from the leader, never from a copy. */
  public static Membership readMembership(ServerRpc servers)
      throws BackstayException, IOException, InterruptedException {
    return servers
        .query(ServerRpc.CATALOG, new Command.ReadCatalog(), Reply.CatalogRecords.class)
        .membership();
  }

  /**
   * Changes the list in the catalog. The first change also names this host as the active one.
   *
   * @param change gets the present list, and returns it or the next one
   */
  public void update(ServerRpc servers, UnaryOperator<CatalogNodeList> change)
      throws BackstayException, IOException, InterruptedException {
    Membership now = readMembership(servers);
    if (now.active().isEmpty())
      servers.callExpectingSuccess(
          ServerRpc.CATALOG,
          new Command.SetActiveTemporalHost(
              new ActiveTemporalHost(localNode().name(), 0, group.temporal().externalAddress())));
    CatalogNodeList present =
        now.list().isPresent()
            ? now.list().get()
            : CatalogNodeList.singleNode(group.group(), localNode());
    CatalogNodeList next = change.apply(present);
    boolean isSame =
        next.nodes().equals(present.nodes())
            && next.voters() == present.voters()
            && next.authority().equals(present.authority());
    if (!isSame)
      servers.callExpectingSuccess(ServerRpc.CATALOG, new Command.ChangeCatalogNodes(sign(next)));
  }

  /**
   * Lists a node's keys. A new node is a spare until 'catalog add' gives it its part; a known one
   * keeps its part.
   */
  public void enrol(ServerRpc servers, CatalogNodeList.Node node)
      throws BackstayException, IOException, InterruptedException {
    update(
        servers,
        list ->
            list.withNode(
                node.withSpare(
                    list.node(node.name()).map(CatalogNodeList.Node::spare).orElse(true))));
  }
}
