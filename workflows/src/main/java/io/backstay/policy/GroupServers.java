package io.backstay.policy;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.CatalogView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds servers and hosts of a group by name. The name may be omitted only if all suitable servers
 * are on one host (rules K1, K6).
 */
public record GroupServers(CatalogView view) {

  public ServerRecord named(String name, Role role) throws RefusedException {
    Optional<ServerRecord> server =
        view.servers(role).stream().filter(found -> found.name().equals(name)).findFirst();
    if (server.isPresent()) return server.get();
    throw new RefusedException(
        view.absent(
            Refusal.of(
                    RefusalCode.UNKNOWN_SERVER,
                    "there is no %s server '%s'".formatted(role.word(), name))
                .found(names(view.servers(role)))
                .next("to see the group's servers: backstay status")));
  }

  public List<ServerRecord> allNamed(List<String> names, Role role) throws RefusedException {
    List<ServerRecord> servers = new ArrayList<>();
    for (String name : names) servers.add(named(name, role));
    return List.copyOf(servers);
  }

  public List<ServerRecord> all(Role role) {
    return view.servers(role).stream().sorted(Comparator.comparing(ServerRecord::name)).toList();
  }

  /** The named server, or the first suitable one. The user must choose if several hosts qualify. */
  public ServerRecord chosen(
      Optional<String> name, Role role, Predicate<ServerRecord> fits, String where)
      throws RefusedException {
    if (name.isPresent()) return named(name.get(), role);
    List<ServerRecord> fitting = all(role).stream().filter(fits).toList();
    if (fitting.stream().map(ServerRecord::node).distinct().count() == 1) return fitting.getFirst();
    throw new RefusedException(
        fitting.isEmpty()
            ? view.absent(
                Refusal.of(
                        RefusalCode.UNKNOWN_SERVER,
                        "there is no %s server%s".formatted(role.word(), where))
                    .found(names(view.servers(role))))
            : Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "there are several %s servers%s".formatted(role.word(), where))
                .found(names(fitting))
                .next("specify one of these servers with --server"));
  }

  /** The named host or, by default, the only host that runs a storage server or an archive. */
  public String node(Optional<String> name) throws RefusedException {
    TreeSet<String> nodes =
        view.servers().stream()
            .filter(server -> server.role() == Role.STORAGE || server.role() == Role.ARCHIVE)
            .map(ServerRecord::node)
            .collect(Collectors.toCollection(TreeSet::new));
    if (name.isEmpty() && nodes.size() == 1) return nodes.first();
    if (name.isPresent() && nodes.contains(name.get())) return name.get();
    String found = nodes.isEmpty() ? "no nodes" : "nodes " + String.join(", ", nodes);
    throw new RefusedException(
        name.isPresent()
            ? view.absent(
                Refusal.of(
                        RefusalCode.UNKNOWN_SERVER, "there is no host '%s'".formatted(name.get()))
                    .found(found))
            : Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "there are several hosts: specify the path as NODE:/absolute/path")
                .found(found));
  }

  private static String names(List<ServerRecord> servers) {
    return servers.isEmpty()
        ? "none"
        : servers.stream().map(ServerRecord::name).sorted().collect(Collectors.joining(", "));
  }
}
