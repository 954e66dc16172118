package io.backstay.host.group;

import io.backstay.client.status.HostFacts;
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
public record Member(String name, List<String> command) {
  public static final String TEMPORAL = Peer.TEMPORAL;
  public static final String SUPERVISOR = HostFacts.SUPERVISOR;

  /** Shutdown order: dependants first, in the direction that log data flows. */
  private static final List<Role> STOPPED =
      List.of(Role.GATEWAY, Role.WORKER, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.CATALOG);

  public Member {
    command = List.copyOf(command);
  }

  /** All processes that the supervisor keeps running, in startup order. */
  public static List<Member> all(
      Layout layout, GroupFile group, Launch launch, Optional<String> binary) {
    List<Member> members = new ArrayList<>();
    binary.ifPresent(path -> members.add(TemporalServer.member(layout, path)));
    for (ServerRecord server : group.servers()) {
      members.add(server(layout, launch, server.name(), group.test()));
    }
    return List.copyOf(members);
  }

  private static Member server(Layout layout, Launch launch, String name, boolean test) {
    List<String> command = new ArrayList<>(launch.command());
    command.addAll(mark(layout, name));
    Layout seen = new GatewayUser(layout).seenBy(name);
    Path log = seen.equals(layout) ? layout.log(name) : seen.ownLogs(name).resolve(name + ".log");
    command.addAll(List.of("--log-file", log.toString()));
    if (test)
      command.addAll(
          List.of("--simulated-failures", layout.simulatedFailures().directory().toString()));
    return new Member(name, command);
  }

  /**
   * @param onlyWhile the supervisor stops the group when this process exits
   */
  public static Member supervisor(Layout layout, Launch launch, Optional<Long> onlyWhile) {
    List<String> command = new ArrayList<>(launch.command());
    command.addAll(mark(layout, SUPERVISOR));
    onlyWhile.ifPresent(pid -> command.addAll(List.of("--while", Long.toString(pid))));
    return new Member(SUPERVISOR, command);
  }

  /** The names of all processes in the group, in shutdown order. */
  public static List<String> stopOrder(GroupFile group) {
    List<String> names = new ArrayList<>();
    for (Role role : STOPPED) {
      group.servers(role).forEach(server -> names.add(server.name()));
    }
    if (group.temporal().embedded()) names.add(TEMPORAL);
    return List.copyOf(names);
  }

  /**
   * Arguments that identify the process even if its pid was not recorded. They include the path of
   * a file in this group's directory.
   */
  public static List<String> mark(Layout layout, String name) {
    return switch (name) {
      case SUPERVISOR -> List.of("server", "supervise", "--dir", layout.directory().toString());
      case TEMPORAL -> List.of("serve", layout.config(TEMPORAL).toString());
      default ->
          List.of(
              "server",
              "run",
              "--config",
              new GatewayUser(layout).seenBy(name).config(name).toString());
    };
  }
}
