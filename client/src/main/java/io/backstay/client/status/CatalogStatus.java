package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.model.ActiveTemporalHost;
import io.backstay.model.CatalogNodeList;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Membership;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The nodes of the catalog, as they describe themselves.
 *
 * @param leader name of the node that answers for the catalog; empty if none does
 * @param term Raft's term; 0 for a single node
 * @param committed index of the newest committed entry; for a single node, the revision
 * @param voters number of nodes that should vote
 * @param activeHost the host that runs Temporal and sends notifications
 * @param generation increases each time that role moves
 * @param externalTemporal the Temporal server, if the group does not run it itself
 * @param isChanging whether Raft's members differ from the operator's list
 */
public record CatalogStatus(
    Optional<String> leader,
    long term,
    long committed,
    int voters,
    String firstHost,
    String activeHost,
    long generation,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) Optional<String> externalTemporal,
    boolean isChanging,
    List<Node> nodes) {

  /** A node's part in Raft. */
  public enum RaftRole {
    LEADER,
    FOLLOWER,
    /** Follows the log without voting, and is the first to replace a lost voter. */
    STANDBY,
    /** Has no log, and replaces a lost voter if there is no standby. */
    SPARE;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }

    boolean isVoter() {
      return this == LEADER || this == FOLLOWER;
    }
  }

  /** A node's condition. */
  public enum NodeHealth {
    HEALTHY,
    /** The node answers, but has no leader. */
    ELECTING,
    /** The node is waiting for the leader's snapshot. */
    EMPTY,
    DAMAGED,
    /** The node does not answer. */
    DOWN;

    @JsonValue
    public String externalName() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /**
   * @param logIndex index of the newest entry in its log; empty if it has none or is unreachable
   * @param behind number of committed entries that it lacks
   * @param since since when it has been unreachable or behind, if the leader knows
   */
  public record Node(
      String name,
      String host,
      RaftRole role,
      NodeHealth state,
      Optional<Long> logIndex,
      Optional<Long> behind,
      Optional<Instant> since,
      Optional<String> error) {}

  /**
   * @param info the answers of the nodes, by name
   */
  public static CatalogStatus of(Membership group, Map<String, CatalogNodeInfo> info) {
    Optional<CatalogNodeInfo> leader =
        info.values().stream()
            .filter(node -> node.state() == CatalogNodeInfo.State.LEADER)
            .max(Comparator.comparingLong(CatalogNodeInfo::term));
    Optional<CatalogNodeInfo> best =
        leader.or(() ->
            info.values().stream().max(Comparator.comparingLong(CatalogNodeInfo::commitIndex)));
    int voters = group.list().map(CatalogNodeList::voters).orElse(1);
    List<Node> nodes =
        group.catalogNodes().stream()
            .map(node -> node(node, Optional.ofNullable(info.get(node.name())), best, leader))
            .toList();
    boolean isChanging =
        leader
            .filter(nodeInfo ->
                voters == 1
                    ? nodeInfo.id().isPresent()
                    : nodeInfo.isChanging()
                        || nodeInfo.voters().size() != voters
                        || nodes.stream().filter(node -> node.role().isVoter()).count() != voters
                        || nodes.stream().anyMatch(node -> hasPendingRoleChange(node, group)))
            .isPresent();
    return new CatalogStatus(
        leader.map(CatalogNodeInfo::name),
        best.map(CatalogNodeInfo::term).orElse(0L),
        best.map(CatalogNodeInfo::commitIndex).orElse(0L),
        voters,
        group.catalogNodeOnFirstHost().map(ServerRecord::host).orElse(""),
        group.catalogNodeOnActiveHost().map(ServerRecord::host).orElse(""),
        group.activeHostGeneration(),
        group.active().flatMap(ActiveTemporalHost::external),
        isChanging,
        nodes);
  }

  private static Node node(
      ServerRecord server,
      Optional<CatalogNodeInfo> own,
      Optional<CatalogNodeInfo> best,
      Optional<CatalogNodeInfo> leader) {
    RaftRole raftRole = raftRole(server.name(), best, leader);
    NodeHealth state = own.map(info -> state(info, raftRole, leader)).orElse(NodeHealth.DOWN);
    Optional<Long> index =
        own.filter(info -> raftRole != RaftRole.SPARE && info.lastIndex() > 0)
            .map(CatalogNodeInfo::lastIndex);
    Optional<Long> behind =
        index.flatMap(last -> best.map(other -> Math.max(0, other.commitIndex() - last)));
    Optional<CatalogNodeInfo.PeerState> seen =
        best.stream()
            .flatMap(info -> info.peers().stream())
            .filter(peer -> peer.name().equals(server.name()))
            .findFirst();
    boolean isBehind = raftRole != RaftRole.SPARE && !behind.equals(Optional.of(0L));
    Optional<Instant> since =
        own.isEmpty()
            ? seen.flatMap(CatalogNodeInfo.PeerState::lastAnswer)
            : seen.flatMap(CatalogNodeInfo.PeerState::behindSince).filter(_ -> isBehind);
    return new Node(
        server.name(),
        server.host(),
        raftRole,
        state,
        index,
        behind,
        since,
        own.flatMap(CatalogNodeInfo::error));
  }

  /**
   * Whether the operator has asked for this non-voting node to be a standby (which receives the
   * log) while it is still a spare (which does not), or the reverse. The leader makes that change a
   * few seconds later. Unhealthy nodes are ignored, so that a dead node does not hold up other
   * changes.
   */
  private static boolean hasPendingRoleChange(Node node, Membership group) {
    if (node.role().isVoter() || node.state() != NodeHealth.HEALTHY) return false;
    return group
        .list()
        .flatMap(list -> list.node(node.name()))
        .filter(listed -> listed.spare() != (node.role() == RaftRole.SPARE))
        .isPresent();
  }

  /** If no node knows the configuration, each one may be a voter. */
  private static RaftRole raftRole(
      String node, Optional<CatalogNodeInfo> best, Optional<CatalogNodeInfo> leader) {
    if (leader.filter(info -> info.name().equals(node)).isPresent()) return RaftRole.LEADER;
    if (best.isEmpty()
        || leader.isEmpty() && best.get().voters().isEmpty()
        || containsNode(best.get().voters(), node)) return RaftRole.FOLLOWER;
    return containsNode(best.get().standbys(), node) ? RaftRole.STANDBY : RaftRole.SPARE;
  }

  private static boolean containsNode(List<String> ids, String node) {
    return ids.stream().map(CatalogNodeInfo::nodeNameOfRaftId).anyMatch(node::equals);
  }

  private static NodeHealth state(
      CatalogNodeInfo info, RaftRole raftRole, Optional<CatalogNodeInfo> leader) {
    if (info.state() == CatalogNodeInfo.State.DAMAGED) return NodeHealth.DAMAGED;
    if (raftRole == RaftRole.SPARE || raftRole == RaftRole.LEADER) return NodeHealth.HEALTHY;
    // The leader may still list the id that the node had before it lost its files.
    boolean isListed =
        leader.isEmpty()
            || info.id()
                .filter(id ->
                    leader.get().voters().contains(id) || leader.get().standbys().contains(id))
                .isPresent();
    if (info.state() == CatalogNodeInfo.State.EMPTY || !isListed) return NodeHealth.EMPTY;
    return leader.isPresent() && info.leader().isPresent()
        ? NodeHealth.HEALTHY
        : NodeHealth.ELECTING;
  }

  public boolean hasMultipleVoters() {
    return voters > 1;
  }

  public boolean isNodeReachable(String node) {
    return nodes.stream()
        .anyMatch(listed -> listed.name().equals(node) && listed.state() != NodeHealth.DOWN);
  }

  /**
   * Whether a leader answers, Raft has the members that it should have, and these nodes are fine.
   */
  public boolean isMembershipSettled(Set<String> wanted) {
    return leader.isPresent()
        && !isChanging
        && nodes.stream()
            .filter(node -> wanted.contains(node.name()))
            .allMatch(node -> node.state() == NodeHealth.HEALTHY);
  }

  /** Whether a leader answers and every node is fine. */
  public boolean isHealthy() {
    return isMembershipSettled(nodes.stream().map(Node::name).collect(Collectors.toSet()));
  }
}
