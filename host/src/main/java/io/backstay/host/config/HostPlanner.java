package io.backstay.host.config;

import io.backstay.client.settings.Settings;
import io.backstay.host.config.ConfigOperation.Stage;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.host.group.ServerNameAllocator;
import io.backstay.host.group.ServerSettings;
import io.backstay.host.group.UnfinishedChanges;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Plans the sections {@code hosts} and {@code servers}. */
final class HostPlanner {
  private final PlanBuilder plan;
  private final GroupState state;

  HostPlanner(PlanBuilder plan) {
    this.plan = plan;
    this.state = plan.state;
  }

  void planAll() {
    if (!state.local().isNetworked() && needsNetwork(plan.wanted))
      plan.error(
          "hosts",
          "the group accepts local connections only. To change that, run 'backstay down', and then: backstay up --config "
              + plan.fileName());
    else plan.forEach("hosts", plan.wanted.hosts(), this::planHost);
    if (state.servers().isEmpty()) declareInitialServers();
    for (String host : state.current().hosts().keySet())
      if (state.local().isNetworked() && !plan.wanted.hosts().containsKey(host))
        plan.keep("hosts." + host);
    plan.forEach("servers", plan.wanted.servers(), this::planServer);
  }

  /** A new group gets these servers even if the file does not list them. */
  private void declareInitialServers() {
    String host = state.local().name();
    Map.of("s0", Role.STORAGE, "p0", Role.PROXY, "a0", Role.ARCHIVE)
        .forEach((name, role) -> {
          String listed =
              plan.servers.computeIfAbsent(name, _ -> new PlanBuilder.Server(role, host)).host();
          if (!listed.equals(host))
            plan.error(
                "hosts." + listed,
                "the group must be created on the host that has s0, p0 and a0, but this is "
                    + host);
        });
  }

  static boolean needsNetwork(GroupSpec spec) {
    return spec.hosts().size() > 1
        || spec.hosts().values().stream().anyMatch(host -> host.address() != null);
  }

  /** In a group with a single host, the file may give that host any name. */
  static String hostName(GroupState state, String key) {
    return state.local().isNetworked()
        ? Names.requireValidUnquarantined("host", key)
        : state.local().name();
  }

  private void planHost(PlanBuilder.Entry entry, HostSettings wanted) {
    String host = hostName(state, entry.name);
    HostSettings current = state.current().hosts().getOrDefault(host, HostSettings.DEFAULTS);
    HostSettings change = Settings.difference(current, wanted);
    Map<String, String> labels = new TreeMap<>(current.location());
    labels.putAll(GroupSpec.sorted(wanted.location()));

    List<String> added = new ArrayList<>();
    Map<Role, Integer> counts = new EnumMap<>(Role.class);
    for (Role role : HostSettings.KEYS.keySet()) {
      List<String> missing =
          missingServers(entry, host, role, current.servers(role), wanted.servers(role));
      added.addAll(missing);
      counts.put(role, current.servers(role).size() + missing.size());
    }
    if (!added.isEmpty())
      planNewServers(
          entry,
          host,
          added,
          counts,
          HostSettingsBuilder.builder(Settings.merge(current, wanted)).location(labels).build());
    else if (plan.isUnfinished(UnfinishedChanges.Kind.HOST, host))
      entry.changeOn(
          host,
          Stage.HOSTS,
          "finish adding its servers",
          new ConfigOperation.AddServers(Map.of(), Map.of()));

    List<String> existing =
        state.servers().stream()
            .filter(server -> server.host().equals(host))
            .map(ServerRecord::name)
            .toList();
    if (existing.isEmpty()) {
      if (added.isEmpty() && !host.equals(state.local().name()))
        throw new IllegalArgumentException(
            "the group has no such host, and a new one needs servers of its own");
      return;
    }
    if (!labels.equals(current.location()))
      entry.change(
          Stage.HOSTS,
          "location " + ServerRecord.formatLabels(labels),
          new ConfigOperation.SetLabels(existing, labels));
    if (change.address() != null)
      entry.pending(
          "address %s -> %s".formatted(current.address(), change.address()),
          "if the host has moved: backstay host set %s --address %s"
              .formatted(host, change.address()));
  }

  private List<String> missingServers(
      PlanBuilder.Entry entry, String host, Role role, List<String> current, List<String> wanted) {
    String key = HostSettings.KEYS.get(role);
    for (String server : current)
      if (!wanted.contains(server) && role != Role.GATEWAY) entry.keep(key, server);
    List<String> missing = new ArrayList<>();
    for (String server : wanted) {
      PlanBuilder.Server known =
          plan.servers.putIfAbsent(server, new PlanBuilder.Server(role, host));
      if (known == null) missing.add(server);
      else if (!known.host().equals(host))
        entry.error(key, "%s is on %s, and a server cannot move".formatted(server, known.host()));
    }
    if (state.local().isFirst() && host.equals(state.local().name())) {
      List<String> next =
          new ServerNameAllocator(state.servers(), state.local().reservedNames())
              .allocate(role, missing.size()).stream()
                  .map(ServerNameAllocator.PlannedServer::name)
                  .toList();
      if (!next.containsAll(missing))
        entry.error(
            key,
            "new servers get the next unused names, so write %s instead of %s"
                .formatted(next, missing));
    }
    return missing;
  }

  private void planNewServers(
      PlanBuilder.Entry entry,
      String host,
      List<String> added,
      Map<Role, Integer> counts,
      HostSettings settings) {
    String first = state.local().firstHost();
    String description = "add " + String.join(", ", added);
    if (!host.equals(first) || !state.local().isFirst()) plan.postponed.addAll(added);
    if (host.equals(first)) {
      counts.values().removeIf(count -> count == 0);
      counts.forEach(GroupStartOptions.DEFAULT::with); // Refuses too many servers.
      entry.changeOn(
          first,
          Stage.HOSTS,
          description,
          new ConfigOperation.AddServers(counts, settings.location()));
      return;
    }
    StringBuilder invite = new StringBuilder("backstay host invite " + host);
    counts.forEach((role, count) -> {
      if (count > 0) invite.append(" --%s %d".formatted(HostSettings.KEYS.get(role), count));
    });
    if (settings.address() != null) invite.append(" --address ").append(settings.address());
    settings
        .location()
        .forEach((label, value) -> invite.append(" --location %s=%s".formatted(label, value)));
    entry.pending(description, "on %s: %s".formatted(first, invite));
  }

  private void planServer(PlanBuilder.Entry entry, ServerSettings wanted) {
    PlanBuilder.Server server = plan.servers.get(entry.name);
    if (server == null) throw new IllegalArgumentException("there is no such server");
    wanted.requireApplicableTo(server.role());
    entry.dependOn(entry.name);
    if (!server.host().equals(state.local().name())) {
      entry.unchecked(server.host(), Settings.describe(wanted));
      return;
    }
    String change =
        Settings.describeChange(
            state.current().servers().getOrDefault(entry.name, state.local().serverDefaults()),
            wanted);
    if (!change.isEmpty() || entry.isUnfinished(UnfinishedChanges.Kind.SERVER))
      entry.changeOn(
          server.host(),
          Stage.SERVERS,
          change.isEmpty() ? "restart with its new settings" : change + "; restarts the server",
          new ConfigOperation.ConfigureServer(entry.name, wanted));
  }
}
