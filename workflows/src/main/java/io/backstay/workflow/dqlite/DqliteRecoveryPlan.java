package io.backstay.workflow.dqlite;

import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.policy.Plan;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import io.backstay.wire.DqliteNodeLocation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** The storage servers on the hosts of a dqlite cluster. */
public record DqliteRecoveryPlan(Head head, String volume, List<DqliteNodeLocation> places)
    implements Plan {
  /**
   * A directory, as specified by the user.
   *
   * @param address cluster address of the node that owns the directory; null if not given
   * @param host the directory's host; empty if the group has only one host
   */
  public record NodeSpec(String address, Optional<String> host, String path) {}

  /**
   * @throws BackstayException if a host has no storage server
   */
  public static DqliteRecoveryPlan choose(
      Head head, CatalogView view, String cluster, List<NodeSpec> wanted) throws BackstayException {
    ServerResolver servers = new ServerResolver(view);
    List<DqliteNodeLocation> places = new ArrayList<>();
    for (NodeSpec spec : wanted) {
      String host = servers.resolveHost(spec.host());
      ServerRecord storage =
          servers.select(
              Optional.empty(),
              Role.STORAGE,
              server -> server.host().equals(host),
              " on host " + host);
      String address = storage.address().substring(0, storage.address().lastIndexOf(':'));
      places.add(new DqliteNodeLocation(storage.name(), address, spec.path(), spec.address()));
    }
    return new DqliteRecoveryPlan(head, cluster, places);
  }

  @Override
  public String server() {
    return places.getFirst().server();
  }

  @Override
  public String description() {
    return "recover the dqlite cluster %s from %s"
        .formatted(
            volume,
            places.stream()
                .map(place -> place.server() + ":" + place.path())
                .collect(Collectors.joining(", ")));
  }
}
