package io.backstay.host.group;

import io.backstay.client.status.HostInspection;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Peer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One process of the group on this host.
 *
 * @param name server name, or {@link #TEMPORAL}
 * @param command the command that starts it
 */
public record ProcessSpec(String name, List<String> command) {
  public static final String TEMPORAL = Peer.TEMPORAL;
  public static final String SUPERVISOR = HostInspection.SUPERVISOR;

  public static final String INVITATIONS = "invitations";
  public static final String UPKEEP = HostInspection.UPKEEP;
  public static final String NOTIFIER = "notify";

  /**
   * The short-lived commands that the supervisor starts. They would outlive it, so they are stopped
   * with the group.
   */
  public static final List<String> HELPERS = List.of(INVITATIONS, UPKEEP, NOTIFIER);

  /** Shutdown order: dependants first, in the direction that log data flows. */
  private static final List<Role> STOP_ORDER =
      List.of(Role.GATEWAY, Role.WORKER, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.CATALOG);

  public ProcessSpec {
    command = List.copyOf(command);
  }

  /** All processes that the supervisor keeps running, in startup order. */
  public static List<ProcessSpec> all(
      GroupLayout layout, GroupConfigFile group, ProcessLauncher launch, Optional<String> binary) {
    List<ProcessSpec> members = new ArrayList<>();
    binary.ifPresent(path -> members.add(TemporalServerSetup.processSpec(layout, path)));
    for (ServerRecord server : group.servers()) {
      members.add(server(layout, launch, server.name(), group.test()));
    }
    return List.copyOf(members);
  }

  private static ProcessSpec server(
      GroupLayout layout, ProcessLauncher launch, String name, boolean test) {
    List<String> command = new ArrayList<>(launch.command());
    command.addAll(identifyingArguments(layout, name));
    GroupLayout seen = new GatewaySystemUser(layout).layoutFor(name);
    Path log =
        seen.equals(layout)
            ? layout.logFile(name)
            : seen.serverLogDirectory(name).resolve(name + ".log");
    command.addAll(List.of("--log-file", log.toString()));
    if (test)
      command.addAll(
          List.of("--simulated-failures", layout.simulatedFailureStore().directory().toString()));
    return new ProcessSpec(name, command);
  }

  /**
   * @param ownerPid the supervisor stops the group when this process exits
   */
  public static ProcessSpec supervisor(
      GroupLayout layout, ProcessLauncher launch, Optional<Long> ownerPid) {
    List<String> command = new ArrayList<>(launch.command());
    command.addAll(identifyingArguments(layout, SUPERVISOR));
    ownerPid.ifPresent(pid -> command.addAll(List.of("--while", Long.toString(pid))));
    return new ProcessSpec(SUPERVISOR, command);
  }

  /** The names of all processes in the group, in shutdown order. */
  public static List<String> stopOrder(GroupConfigFile group) {
    List<String> names = new ArrayList<>();
    for (Role role : STOP_ORDER) {
      group.servers(role).forEach(server -> names.add(server.name()));
    }
    if (group.temporal().embedded()) names.add(TEMPORAL);
    return List.copyOf(names);
  }

  /**
   * Arguments that identify the process even if its pid was not recorded. They include the path of
   * a file in this group's directory.
   */
  public static List<String> identifyingArguments(GroupLayout layout, String name) {
    String directory = layout.directory().toString();
    return switch (name) {
      case SUPERVISOR -> List.of("server", "supervise", "--dir", directory);
      case INVITATIONS -> List.of("server", "admit", "--dir", directory);
      case UPKEEP -> List.of("server", "upkeep", "--dir", directory);
      case NOTIFIER -> List.of("notify", "send", "--dir", directory);
      case TEMPORAL -> List.of("serve", layout.serverConfigFile(TEMPORAL).toString());
      default ->
          List.of(
              "server",
              "run",
              "--config",
              new GatewaySystemUser(layout).layoutFor(name).serverConfigFile(name).toString());
    };
  }
}
