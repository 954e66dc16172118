package io.backstay.model;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The nodes of the catalog, as signed by an operator. Only these servers may lead, and only their
 * signatures count. A group that has never had a second node has no list.
 *
 * @param version higher than that of the previous list
 * @param voters number of nodes that vote: 1, or {@link #VOTERS}
 * @param authority the node on the first host, which has the group's keys
 * @param retired former nodes, and former keys of present nodes
 */
public record CatalogNodeList(
    String group,
    long version,
    int voters,
    String authority,
    List<Node> nodes,
    List<Node> retired) {

  /** Three voters survive the loss of one. Two voters would be worse than one. */
  public static final int VOTERS = 3;

  public static final int NODES_MAX = 7;

  /**
   * Keys are SHA-256 hashes of public keys, in hex.
   *
   * @param spare while the node does not vote: false if it follows the log as a standby
   * @param temporalKey key of the Temporal server on the node's host; "" if there is none
   */
  public record Node(String name, boolean spare, String signingKey, String temporalKey) {
    public Node {
      Names.requireValid("server", name);
      Objects.requireNonNull(signingKey, "signingKey");
      Objects.requireNonNull(temporalKey, "temporalKey");
    }

    public Node withSpare(boolean isSpare) {
      return new Node(name, isSpare, signingKey, temporalKey);
    }
  }

  public CatalogNodeList {
    Names.requireValid("group", group);
    nodes = nodes.stream().sorted(Comparator.comparing(Node::name)).toList();
    retired = List.copyOf(retired);
    if (voters != 1 && voters != VOTERS || nodes.size() < voters || nodes.size() > NODES_MAX)
      throw new IllegalArgumentException(
          "a catalog has 1 or %d voters and at most %d nodes, not %d voters and %d nodes"
              .formatted(VOTERS, NODES_MAX, voters, nodes.size()));
    if (nodes.stream().noneMatch(node -> node.name().equals(authority)))
      throw new IllegalArgumentException("the first host must have a node");
  }

  /** The implicit list of a group with one node. Its version is 0. */
  public static CatalogNodeList singleNode(String group, Node only) {
    return new CatalogNodeList(group, 0, 1, only.name(), List.of(only), List.of());
  }

  public boolean isReplicated() {
    return voters > 1;
  }

  public List<String> names() {
    return nodes.stream().map(Node::name).toList();
  }

  public Optional<Node> node(String name) {
    return nodes.stream().filter(node -> node.name().equals(name)).findFirst();
  }

  /** Whether this server was a node, and no longer is one. */
  public boolean isRetiredNode(String name) {
    return node(name).isEmpty() && retired.stream().anyMatch(node -> node.name().equals(name));
  }

  /** The keys that belonged to a node, and no longer do. */
  public Set<String> retiredKeys() {
    Set<String> keys = keys(retired);
    keys.removeAll(keys(nodes));
    return keys;
  }

  private static Set<String> keys(List<Node> some) {
    return some.stream()
        .flatMap(node -> Stream.of(node.signingKey(), node.temporalKey()))
        .filter(key -> !key.isEmpty())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** The next list. Nodes and keys that it drops are retired. */
  public CatalogNodeList nextVersionWithNodes(
      int newVoters, String newAuthority, List<Node> newNodes) {
    Set<String> kept = keys(newNodes);
    List<Node> gone = new ArrayList<>(retired);
    nodes.stream().filter(node -> !kept.containsAll(keys(List.of(node)))).forEach(gone::add);
    return new CatalogNodeList(group, version + 1, newVoters, newAuthority, newNodes, gone);
  }

  /** The next list, in which this node is added or replaces the node with its name. */
  public CatalogNodeList withNode(Node node) {
    Stream<Node> others = nodes.stream().filter(existing -> !existing.name().equals(node.name()));
    return nextVersionWithNodes(voters, authority, Stream.concat(others, Stream.of(node)).toList());
  }

  /**
   * The list for a new history with one node. Its version also supersedes lists that the lost nodes
   * issued after this one.
   */
  public CatalogNodeList forRecovery(Node only) {
    CatalogNodeList next = nextVersionWithNodes(1, only.name(), List.of(only));
    return new CatalogNodeList(
        group, version + GroupHistory.ABOVE_PARENT, 1, only.name(), next.nodes, next.retired);
  }
}
