package io.backstay.host.config;

import io.backstay.client.settings.Settings;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * A host and its servers. Backstay numbers the servers of each role in the order in which they are
 * created: a0, a1 and so on.
 *
 * @param address at which other hosts reach it; its name by default
 * @param location labels of all its servers, such as rack: r1
 * @param allVms whether all its virtual machines are backed up, including those that are defined
 *     later
 */
@RecordBuilder
public record HostSettings(
    String address,
    List<String> storages,
    List<String> proxies,
    List<String> archives,
    List<String> gateways,
    Map<String, String> location,
    Boolean allVms) {
  static final HostSettings DEFAULTS =
      new HostSettings(null, List.of(), List.of(), List.of(), List.of(), Map.of(), false);

  /** The key, and the option of {@code up}, for each role. */
  static final Map<Role, String> KEYS =
      Collections.unmodifiableMap(
          new EnumMap<>(
              Map.of(
                  Role.STORAGE,
                  "storages",
                  Role.PROXY,
                  "proxies",
                  Role.ARCHIVE,
                  "archives",
                  Role.GATEWAY,
                  "gateways")));

  public HostSettings {
    try {
      if (address != null) HostNetworkConfig.requireValidName(address);
    } catch (BackstayException e) {
      throw new IllegalArgumentException(e.error().message(), e);
    }
    storages = names(storages, "s");
    proxies = names(proxies, "p");
    archives = names(archives, "a");
    gateways = names(gateways, "g");
    if (location != null) location = ServerRecord.validateLabels(location);
  }

  private static List<String> names(List<String> names, String initial) {
    if (names != null && !names.stream().allMatch(name -> name.matches(initial + "\\d+")))
      throw new IllegalArgumentException(
          "these servers are named %1$s0, %1$s1 and so on".formatted(initial));
    return Settings.sorted(names);
  }

  static HostSettings of(List<ServerRecord> servers) {
    Function<Role, List<String>> names =
        role ->
            servers.stream()
                .filter(server -> server.role() == role)
                .map(ServerRecord::name)
                .toList();
    Map<String, String> common = new TreeMap<>(servers.getFirst().labels());
    servers.forEach(server -> common.entrySet().retainAll(server.labels().entrySet()));
    return new HostSettings(
        servers.getFirst().addressHost(),
        names.apply(Role.STORAGE),
        names.apply(Role.PROXY),
        names.apply(Role.ARCHIVE),
        names.apply(Role.GATEWAY),
        common,
        false);
  }

  List<String> servers(Role role) {
    List<String> names =
        switch (role) {
          case STORAGE -> storages;
          case PROXY -> proxies;
          case ARCHIVE -> archives;
          case GATEWAY -> gateways;
          case CATALOG, WORKER, OPERATOR, CLIENT -> null;
        };
    return Objects.requireNonNullElse(names, List.of());
  }
}
