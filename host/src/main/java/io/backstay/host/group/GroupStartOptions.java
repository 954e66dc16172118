package io.backstay.host.group;

import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * The options of {@code up}.
 *
 * @param temporal host:port of an existing Temporal server; used only when the group is created
 * @param namespace the group's namespace on that server
 * @param ownerPid stop the group when this process exits
 * @param servers number of storages, proxies, archives and gateways; the default is one of each for
 *     a new group (for gateways, see {@code console}), and the current number otherwise
 * @param labels labels for the new servers
 * @param test whether failures may be simulated; used only when the group is created
 * @param address address for connections from other hosts; empty to keep the group's setting
 * @param listen IP address that the servers listen on; used only with {@code address}
 * @param console settings of the gateways
 * @param disks the pools of new archives
 * @param encrypt whether new archives are encrypted
 */
public record GroupStartOptions(
    Optional<String> temporal,
    Optional<String> namespace,
    Optional<Long> ownerPid,
    Map<Role, Integer> servers,
    Map<String, String> labels,
    boolean test,
    Optional<String> address,
    String listen,
    WebConsoleOptions console,
    PoolDiskOptions disks,
    boolean encrypt) {
  public static final GroupStartOptions DEFAULT =
      new GroupStartOptions(Optional.empty(), Optional.empty(), Optional.empty());
  private static final String NAMESPACE = "backstay";
  private static final Set<Role> SCALABLE_ROLES =
      Set.of(Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.GATEWAY);

  /** There is no benefit to running more servers than this on one host. */
  private static final int SERVERS_MAX = 9;

  public GroupStartOptions(
      Optional<String> temporal, Optional<String> namespace, Optional<Long> ownerPid) {
    this(temporal, namespace, ownerPid, Map.of(), Map.of(), false);
  }

  /** For a single-host group, or a group that already exists. */
  public GroupStartOptions(
      Optional<String> temporal,
      Optional<String> namespace,
      Optional<Long> ownerPid,
      Map<Role, Integer> servers,
      Map<String, String> labels,
      boolean test) {
    this(
        temporal,
        namespace,
        ownerPid,
        servers,
        labels,
        test,
        Optional.empty(),
        HostNetworkConfig.WILDCARD_ADDRESS);
  }

  /** For a group whose gateways, if any, keep their settings. */
  public GroupStartOptions(
      Optional<String> temporal,
      Optional<String> namespace,
      Optional<Long> ownerPid,
      Map<Role, Integer> servers,
      Map<String, String> labels,
      boolean test,
      Optional<String> address,
      String listen) {
    this(
        temporal,
        namespace,
        ownerPid,
        servers,
        labels,
        test,
        address,
        listen,
        WebConsoleOptions.UNCHANGED,
        PoolDiskOptions.NONE,
        false);
  }

  /** The defaults for a group that must stop with this process, even if the process is killed. */
  public static GroupStartOptions ownedByThisProcess() {
    return new GroupStartOptions(
        Optional.empty(), Optional.empty(), Optional.of(ProcessHandle.current().pid()));
  }

  /** A copy of these options with the address that other hosts connect to. */
  public GroupStartOptions withAddress(String newAddress) {
    return new GroupStartOptions(
        temporal,
        namespace,
        ownerPid,
        servers,
        labels,
        test,
        Optional.of(newAddress),
        HostNetworkConfig.WILDCARD_ADDRESS,
        console,
        disks,
        encrypt);
  }

  public String temporalNamespace() {
    return namespace.orElse(NAMESPACE);
  }

  /** A copy of these options with the given number of servers for a role. */
  public GroupStartOptions with(Role role, int number) {
    Map<Role, Integer> numbers = new HashMap<>(servers);
    numbers.put(role, number);
    return new GroupStartOptions(
        temporal, namespace, ownerPid, numbers, labels, test, address, listen, console, disks,
        encrypt);
  }

  public GroupStartOptions with(WebConsoleOptions newConsole) {
    return new GroupStartOptions(
        temporal,
        namespace,
        ownerPid,
        servers,
        labels,
        test,
        address,
        listen,
        newConsole,
        disks,
        encrypt);
  }

  public GroupStartOptions with(PoolDiskOptions newDisks) {
    return new GroupStartOptions(
        temporal, namespace, ownerPid, servers, labels, test, address, listen, console, newDisks,
        encrypt);
  }

  /** The number of servers per role that a new group starts with. */
  Map<Role, Integer> initialServerCounts() {
    boolean addsGateway = console.gatewayByDefault() && !servers.containsKey(Role.GATEWAY);
    return addsGateway ? with(Role.GATEWAY, 1).servers() : servers;
  }

  public GroupStartOptions {
    Objects.requireNonNull(temporal, "temporal");
    Objects.requireNonNull(namespace, "namespace");
    Objects.requireNonNull(ownerPid, "ownerPid");
    Objects.requireNonNull(address, "address");
    Objects.requireNonNull(listen, "listen");
    servers = Map.copyOf(servers);
    labels = ServerRecord.validateLabels(labels);
    servers.forEach((role, number) -> {
      int least = role == Role.GATEWAY ? 0 : 1;
      if (!SCALABLE_ROLES.contains(role) || number < least || number > SERVERS_MAX)
        throw new IllegalArgumentException(
            "a group on one host can have %d to %d servers with role %s; got %d"
                .formatted(
                    least,
                    SCALABLE_ROLES.contains(role) ? SERVERS_MAX : 1,
                    role.externalName(),
                    number));
    });
  }
}
