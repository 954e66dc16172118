package io.backstay.wire;

import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The group's servers, and which of them form the catalog and run Temporal. All addresses of the
 * catalog and of Temporal come from here.
 *
 * @param list empty if the group has never had a second node
 * @param active empty if the first host has always been the active one
 */
public record Membership(
    List<ServerRecord> servers,
    Optional<CatalogNodeList> list,
    Optional<ActiveTemporalHost> active) {

  public static final Membership UNKNOWN =
      new Membership(List.of(), Optional.empty(), Optional.empty());

  public Membership {
    servers = List.copyOf(servers);
  }

  public Optional<ServerRecord> findServer(String name) {
    return servers.stream().filter(server -> server.name().equals(name)).findFirst();
  }

  /** The nodes of the catalog. A former node may still have a record, but is not included. */
  public List<ServerRecord> catalogNodes() {
    return servers.stream()
        .filter(server -> server.role() == Role.CATALOG)
        .filter(server -> list.map(all -> all.node(server.name()).isPresent()).orElse(true))
        // Without a list, a second record is that of a node which is just being added.
        .sorted(Comparator.comparing(ServerRecord::name))
        .limit(list.isPresent() ? CatalogNodeList.NODES_MAX : 1)
        .toList();
  }

  /** Whether this server was a node of the catalog, and no longer is one. */
  public boolean isRetiredNode(String server) {
    return list.filter(all -> all.isRetiredNode(server)).isPresent();
  }

  public boolean isCatalogReplicated() {
    return list.filter(CatalogNodeList::isReplicated).isPresent();
  }

  /** The node on the first host. Empty only while a new group is starting. */
  public Optional<ServerRecord> catalogNodeOnFirstHost() {
    return list.isPresent()
        ? findServer(list.get().authority())
        : catalogNodes().stream().findFirst();
  }

  /** The node on the active host. */
  public Optional<ServerRecord> catalogNodeOnActiveHost() {
    return active.isPresent() ? findServer(active.get().node()) : catalogNodeOnFirstHost();
  }

  public long activeHostGeneration() {
    return active.map(ActiveTemporalHost::generation).orElse(0L);
  }

  /**
   * The address of the group's own Temporal server, which has the same port on every host.
   *
   * @param configured its address according to this host's files
   */
  public String temporalAddress(String configured) {
    return catalogNodeOnActiveHost()
        .map(node ->
            node.address().replaceFirst(":\\d+$", "")
                + configured.substring(configured.lastIndexOf(':')))
        .orElse(configured);
  }
}
