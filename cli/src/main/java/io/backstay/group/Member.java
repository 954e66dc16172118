package io.backstay.group;

import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Peer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One process of the group on this machine.
 *
 * @param name server name, or {@link #TEMPORAL}
 * @param command that starts it
 */
public record Member(String name, List<String> command) {
  public static final String TEMPORAL = Peer.TEMPORAL;
  public static final String SUPERVISOR = "supervisor";

  /**
   * The order for stopping servers: first those that depend on others, along the way of the log.
   */
  private static final List<Role> STOPPED =
      List.of(Role.WORKER, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.CATALOG);

  public Member {
    command = List.copyOf(command);
  }

  /** All processes that the supervisor keeps running, in the order in which they are started. */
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
    command.addAll(List.of("--log-file", layout.log(name).toString()));
    if (test)
      command.addAll(
          List.of("--simulated-failures", layout.simulatedFailures().directory().toString()));
    return new Member(name, command);
  }

  /**
   * @param onlyWhile it stops the group when this process ends
   */
  public static Member supervisor(Layout layout, Launch launch, Optional<Long> onlyWhile) {
    List<String> command = new ArrayList<>(launch.command());
    command.addAll(mark(layout, SUPERVISOR));
    onlyWhile.ifPresent(pid -> command.addAll(List.of("--while", Long.toString(pid))));
    return new Member(SUPERVISOR, command);
  }

  /** Names of all processes of the group in the order in which they are stopped. */
  public static List<String> stopOrder(GroupFile group) {
    List<String> names = new ArrayList<>();
    for (Role role : STOPPED) {
      group.servers(role).forEach(server -> names.add(server.name()));
    }
    if (group.temporal().embedded()) names.add(TEMPORAL);
    return List.copyOf(names);
  }

  /**
   * Arguments that identify the process even without a record of it, because they name a file of
   * this group's directory.
   */
  public static List<String> mark(Layout layout, String name) {
    return switch (name) {
      case SUPERVISOR -> List.of("server", "supervise", "--dir", layout.directory().toString());
      case TEMPORAL -> List.of("serve", layout.config(TEMPORAL).toString());
      default -> List.of("server", "run", "--config", layout.config(name).toString());
    };
  }
}
