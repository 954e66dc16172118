package io.backstay.client.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonValue;
import io.backstay.model.ActiveHost;
import io.backstay.model.NodeList;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Membership;
import io.backstay.wire.NodeFacts;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The nodes of the catalog, as they describe themselves (rule C8).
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
  public enum Part {
    LEADER,
    FOLLOWER,
    /** Follows the log without voting, and is the first to replace a lost voter. */
    STANDBY,
    /** Has no log, and replaces a lost voter if there is no standby. */
    SPARE;

    @JsonValue
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    boolean votes() {
      return this == LEADER || this == FOLLOWER;
    }
  }

  /** A node's condition. */
  public enum State {
    HEALTHY,
    /** The node answers, but has no leader. */
    ELECTING,
    /** The node is waiting for the leader's snapshot. */
    EMPTY,
    DAMAGED,
    /** The node does not answer. */
    DOWN;

    @JsonValue
    public String word() {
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
      Part role,
      State state,
      Optional<Long> logIndex,
      Optional<Long> behind,
      Optional<Instant> since,
      Optional<String> trouble) {}

  /**
   * @param facts the answers of the nodes, by name
   */
  public static CatalogStatus of(Membership group, Map<String, NodeFacts> facts) {
    Optional<NodeFacts> leader =
        facts.values().stream()
            .filter(node -> node.state() == NodeFacts.State.LEADER)
            .max(Comparator.comparingLong(NodeFacts::term));
    Optional<NodeFacts> best =
        leader.or(
            () -> facts.values().stream().max(Comparator.comparingLong(NodeFacts::commitIndex)));
    int voters = group.list().map(NodeList::voters).orElse(1);
    List<Node> nodes =
        group.nodes().stream()
            .map(node -> node(node, Optional.ofNullable(facts.get(node.name())), best, leader))
            .toList();
    boolean isChanging =
        leader
            .filter(one ->
                voters == 1
                    ? one.id().isPresent()
                    : one.isChanging()
                        || one.voters().size() != voters
                        || nodes.stream().filter(node -> node.role().votes()).count() != voters
                        || nodes.stream().anyMatch(node -> hasPendingRoleChange(node, group)))
            .isPresent();
    return new CatalogStatus(
        leader.map(NodeFacts::name),
        best.map(NodeFacts::term).orElse(0L),
        best.map(NodeFacts::commitIndex).orElse(0L),
        voters,
        group.first().map(ServerRecord::node).orElse(""),
        group.activeNode().map(ServerRecord::node).orElse(""),
        group.generation(),
        group.active().flatMap(ActiveHost::external),
        isChanging,
        nodes);
  }

  private static Node node(
      ServerRecord server,
      Optional<NodeFacts> own,
      Optional<NodeFacts> best,
      Optional<NodeFacts> leader) {
    Part part = part(server.name(), best, leader);
    State state = own.map(facts -> state(facts, part, leader)).orElse(State.DOWN);
    Optional<Long> index =
        own.filter(facts -> part != Part.SPARE && facts.lastIndex() > 0).map(NodeFacts::lastIndex);
    Optional<Long> behind =
        index.flatMap(last -> best.map(other -> Math.max(0, other.commitIndex() - last)));
    Optional<NodeFacts.Seen> seen =
        best.stream()
            .flatMap(facts -> facts.peers().stream())
            .filter(peer -> peer.name().equals(server.name()))
            .findFirst();
    boolean isBehind = part != Part.SPARE && !behind.equals(Optional.of(0L));
    Optional<Instant> since =
        own.isEmpty()
            ? seen.flatMap(NodeFacts.Seen::lastAnswer)
            : seen.flatMap(NodeFacts.Seen::behindSince).filter(_ -> isBehind);
    return new Node(
        server.name(),
        server.node(),
        part,
        state,
        index,
        behind,
        since,
        own.flatMap(NodeFacts::trouble));
  }

  /**
   * Whether the operator has asked for this non-voting node to be a standby (which receives the
   * log) while it is still a spare (which does not), or the reverse. The leader makes that change a
   * few seconds later. Unhealthy nodes are ignored, so that a dead node does not hold up other
   * changes.
   */
  private static boolean hasPendingRoleChange(Node node, Membership group) {
    if (node.role().votes() || node.state() != State.HEALTHY) return false;
    return group
        .list()
        .flatMap(list -> list.node(node.name()))
        .filter(listed -> listed.spare() != (node.role() == Part.SPARE))
        .isPresent();
  }

  /** If no node knows the configuration, each one may be a voter. */
  private static Part part(String node, Optional<NodeFacts> best, Optional<NodeFacts> leader) {
    if (leader.filter(one -> one.name().equals(node)).isPresent()) return Part.LEADER;
    if (best.isEmpty()
        || leader.isEmpty() && best.get().voters().isEmpty()
        || names(best.get().voters(), node)) return Part.FOLLOWER;
    return names(best.get().standbys(), node) ? Part.STANDBY : Part.SPARE;
  }

  private static boolean names(List<String> ids, String node) {
    return ids.stream().map(NodeFacts::nameOf).anyMatch(node::equals);
  }

  private static State state(NodeFacts facts, Part part, Optional<NodeFacts> leader) {
    if (facts.state() == NodeFacts.State.DAMAGED) return State.DAMAGED;
    if (part == Part.SPARE || part == Part.LEADER) return State.HEALTHY;
    // The leader may still list the id that the node had before it lost its files.
    boolean isListed =
        leader.isEmpty()
            || facts
                .id()
                .filter(id ->
                    leader.get().voters().contains(id) || leader.get().standbys().contains(id))
                .isPresent();
    if (facts.state() == NodeFacts.State.EMPTY || !isListed) return State.EMPTY;
    return leader.isPresent() && facts.leader().isPresent() ? State.HEALTHY : State.ELECTING;
  }

  public boolean isReplicated() {
    return voters > 1;
  }

  public boolean answers(String node) {
    return nodes.stream().anyMatch(one -> one.name().equals(node) && one.state() != State.DOWN);
  }

  /**
   * Whether a leader answers, Raft has the members that it should have, and these nodes are fine.
   */
  public boolean isSettled(Set<String> wanted) {
    return leader.isPresent()
        && !isChanging
        && nodes.stream()
            .filter(node -> wanted.contains(node.name()))
            .allMatch(node -> node.state() == State.HEALTHY);
  }

  /** Whether a leader answers and every node is fine. */
  public boolean isHealthy() {
    return isSettled(nodes.stream().map(Node::name).collect(Collectors.toSet()));
  }
}
