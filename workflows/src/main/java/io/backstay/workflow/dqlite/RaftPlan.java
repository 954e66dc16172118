package io.backstay.workflow.dqlite;

import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.GroupServers;
import io.backstay.policy.Plan;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DqlitePlace;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** The storage servers on the hosts of a dqlite cluster (rule P22). */
public record RaftPlan(Head head, String volume, List<DqlitePlace> places) implements Plan {
  /**
   * A directory, as specified by the user.
   *
   * @param address cluster address of the node that owns the directory; null if not given
   * @param node the directory's host; empty if the group has only one host
   */
  public record Wanted(String address, Optional<String> node, String path) {}

  /**
   * @throws RefusedException if a host has no storage server
   */
  public static RaftPlan choose(Head head, CatalogView view, String cluster, List<Wanted> wanted)
      throws RefusedException {
    GroupServers servers = new GroupServers(view);
    List<DqlitePlace> places = new ArrayList<>();
    for (Wanted one : wanted) {
      String node = servers.node(one.node());
      ServerRecord storage =
          servers.chosen(
              Optional.empty(),
              Role.STORAGE,
              server -> server.node().equals(node),
              " on node " + node);
      String host = storage.address().substring(0, storage.address().lastIndexOf(':'));
      places.add(new DqlitePlace(storage.name(), host, one.path(), one.address()));
    }
    return new RaftPlan(head, cluster, places);
  }

  @Override
  public String server() {
    return places.getFirst().server();
  }

  @Override
  public String words() {
    return "recover the dqlite cluster %s from %s"
        .formatted(
            volume,
            places.stream()
                .map(place -> place.server() + ":" + place.path())
                .collect(Collectors.joining(", ")));
  }
}
