package io.backstay.catalog;

import io.backstay.model.CatalogNodeList;
import io.backstay.wire.CatalogNodeInfo;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Raft configuration, and the choice of the next one. The operator decides which nodes exist and
 * how many vote. The leader decides which ones.
 *
 * @param voters Raft ids
 * @param standbys Raft ids of the nodes that follow the log without voting
 */
record RaftMembers(SortedSet<String> voters, SortedSet<String> standbys) {

  static final RaftMembers NONE = new RaftMembers(new TreeSet<>(), new TreeSet<>());

  /** A voter that is silent for this long is replaced, if another node is available. */
  static final Duration REPLACED_AFTER = Duration.ofMinutes(10);

  boolean contains(String node) {
    return idOf(voters, node).isPresent() || idOf(standbys, node).isPresent();
  }

  /**
   * The configuration that the leader should change to. The number of voters is always the present
   * one or the operator's, so there are never two.
   *
   * @param available the present Raft id of each node that answers and has a usable log, by name
   * @param silence how long a node has not answered
   */
  RaftMembers nextConfiguration(
      CatalogNodeList list, Map<String, String> available, Function<String, Duration> silence) {
    Predicate<String> isGone = node -> silence.apply(node).compareTo(REPLACED_AFTER) >= 0;
    List<String> incumbents =
        list.names().stream().filter(node -> idOf(voters, node).isPresent()).toList();
    Stream<String> substitutes =
        list.nodes().stream()
            .sorted(Comparator.comparing(CatalogNodeList.Node::spare))
            .map(CatalogNodeList.Node::name)
            .filter(available::containsKey);
    Stream<String> ranked =
        list.isReplicated()
            ? Stream.of(
                    incumbents.stream().filter(isGone.negate()), substitutes, incumbents.stream())
                .flatMap(names -> names)
            : Stream.of(list.authority()).filter(available::containsKey);
    SortedSet<String> newVoters =
        ranked
            .distinct()
            .limit(list.voters())
            .map(node -> available.getOrDefault(node, idOf(voters, node).orElse("")))
            .collect(Collectors.toCollection(TreeSet::new));
    if (newVoters.size() < list.voters()) return this;

    SortedSet<String> newStandbys = new TreeSet<>();
    for (CatalogNodeList.Node node : list.nodes()) {
      if (node.spare() || !list.isReplicated() || idOf(newVoters, node.name()).isPresent())
        continue;
      Optional.ofNullable(available.get(node.name()))
          .or(() -> idOf(standbys, node.name()))
          .ifPresent(newStandbys::add);
    }
    return new RaftMembers(newVoters, newStandbys);
  }

  private static Optional<String> idOf(Set<String> ids, String node) {
    return ids.stream().filter(id -> CatalogNodeInfo.nodeNameOfRaftId(id).equals(node)).findFirst();
  }
}
