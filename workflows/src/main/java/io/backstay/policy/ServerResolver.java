package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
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
 * are on one host.
 */
public record ServerResolver(CatalogView view) {

  public ServerRecord byName(String name, Role role) throws BackstayException {
    Optional<ServerRecord> server =
        view.servers(role).stream().filter(found -> found.name().equals(name)).findFirst();
    if (server.isPresent()) return server.get();
    throw new BackstayException(
        view.notFoundError(
            ErrorInfo.of(
                    ErrorCode.UNKNOWN_SERVER,
                    "there is no %s server '%s'".formatted(role.externalName(), name))
                .found(names(view.servers(role)))
                .next("to see the group's servers: backstay status")));
  }

  public List<ServerRecord> byNames(List<String> names, Role role) throws BackstayException {
    List<ServerRecord> servers = new ArrayList<>();
    for (String name : names) servers.add(byName(name, role));
    return List.copyOf(servers);
  }

  public List<ServerRecord> allWithRole(Role role) {
    return view.servers(role).stream().sorted(Comparator.comparing(ServerRecord::name)).toList();
  }

  /** The named server, or the first suitable one. The user must choose if several hosts qualify. */
  public ServerRecord select(
      Optional<String> name, Role role, Predicate<ServerRecord> fits, String where)
      throws BackstayException {
    if (name.isPresent()) return byName(name.get(), role);
    List<ServerRecord> fitting = allWithRole(role).stream().filter(fits).toList();
    if (fitting.stream().map(ServerRecord::host).distinct().count() == 1) return fitting.getFirst();
    throw new BackstayException(
        fitting.isEmpty()
            ? view.notFoundError(
                ErrorInfo.of(
                        ErrorCode.UNKNOWN_SERVER,
                        "there is no %s server%s".formatted(role.externalName(), where))
                    .found(names(view.servers(role))))
            : ErrorInfo.of(
                    ErrorCode.BAD_INPUT,
                    "there are several %s servers%s".formatted(role.externalName(), where))
                .found(names(fitting))
                .next("specify one of these servers with --server"));
  }

  /** The named host or, by default, the only host that runs a storage server or an archive. */
  public String resolveHost(Optional<String> name) throws BackstayException {
    TreeSet<String> hosts =
        view.servers().stream()
            .filter(server -> server.role() == Role.STORAGE || server.role() == Role.ARCHIVE)
            .map(ServerRecord::host)
            .collect(Collectors.toCollection(TreeSet::new));
    if (name.isEmpty() && hosts.size() == 1) return hosts.first();
    if (name.isPresent() && hosts.contains(name.get())) return name.get();
    String found = hosts.isEmpty() ? "no hosts" : "hosts " + String.join(", ", hosts);
    throw new BackstayException(
        name.isPresent()
            ? view.notFoundError(
                ErrorInfo.of(
                        ErrorCode.UNKNOWN_SERVER, "there is no host '%s'".formatted(name.get()))
                    .found(found))
            : ErrorInfo.of(
                    ErrorCode.BAD_INPUT,
                    "there are several hosts: specify the path as HOST:/absolute/path")
                .found(found));
  }

  private static String names(List<ServerRecord> servers) {
    return servers.isEmpty()
        ? "none"
        : servers.stream().map(ServerRecord::name).sorted().collect(Collectors.joining(", "));
  }
}
