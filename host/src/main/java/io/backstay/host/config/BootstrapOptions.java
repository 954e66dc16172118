package io.backstay.host.config;

import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.NbdAddress;
import io.backstay.host.group.ServerSettingsStore;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import java.io.IOException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * What {@code up --config} must know before the group runs.
 *
 * @param address present if the file has other hosts, and they could not reach this one yet
 * @param servers the numbers of a new group's servers; empty for an existing group
 */
public record BootstrapOptions(
    Optional<String> address, Map<Role, Integer> servers, Map<String, String> labels) {
  /**
   * Checks as much of the file as is possible without servers.
   *
   * @throws BackstayException {@code bad-input}, listing the errors
   */
  public static BootstrapOptions of(GroupSpecFile file, LocalGroup group)
      throws BackstayException, IOException {
    Optional<GroupConfigFile> existing =
        group.layout().exists() ? Optional.of(group.readGroupFile()) : Optional.empty();
    ConfigPlanner.requireGroup(file, existing.map(GroupConfigFile::group).orElse(null));
    Map<String, HostSettings> hosts = file.spec().hosts();
    String name = NbdAddress.shortHostName().orElse("this host");
    boolean needsAddress =
        HostPlanner.needsNetwork(file.spec()) && existing.flatMap(GroupConfigFile::hosts).isEmpty();
    if (needsAddress && !hosts.containsKey(name))
      file.requireNoErrors(
          List.of(
              file.errorAt("hosts." + name, "the file must list this host under its own name")));
    HostSettings own =
        needsAddress
            ? hosts.get(name)
            : hosts.values().stream().findFirst().orElse(HostSettings.DEFAULTS);
    Optional<String> address =
        Optional.of(Objects.requireNonNullElse(own.address(), name)).filter(_ -> needsAddress);
    if (existing.isPresent()) {
      file.requireNoErrors(List.of());
      return new BootstrapOptions(address, Map.of(), Map.of());
    }

    var local =
        new GroupState.LocalHost(
            name,
            name,
            needsAddress,
            true,
            Set.of(),
            new ServerSettingsStore(group.layout()).defaults(),
            Set.of(),
            Map.of(),
            Map.of());
    var empty = new GroupSpec(null, null, null, null, null, null, null, null, null, null);
    ConfigPlanner.plan(
        file,
        new GroupState(empty, List.of(), Map.of(), Set.of(), List.of(), List.of(), local),
        GroupSpecReader::readText,
        ConfigPlanner.Omitted.KEEP);
    Map<Role, Integer> servers = new EnumMap<>(Role.class);
    for (Role role : HostSettings.KEYS.keySet())
      if (!own.servers(role).isEmpty()) servers.put(role, own.servers(role).size());
    if (!hosts.isEmpty() && own.gateways() != null)
      servers.put(Role.GATEWAY, own.gateways().size());
    return new BootstrapOptions(address, servers, GroupSpec.sorted(own.location()));
  }
}
