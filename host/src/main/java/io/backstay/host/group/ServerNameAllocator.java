package io.backstay.host.group;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The servers that a group should have: one per role, unless more are requested. Gateways are
 * optional. A name is the role's initial plus a number: "p0", "p1". Servers can be added later;
 * existing ones are kept.
 */
public final class ServerNameAllocator {
  /** The order in which servers are started and listed in the group file. */
  static final List<Role> ROLES =
      List.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.WORKER, Role.GATEWAY);

  private final List<ServerRecord> present;
  private final Set<String> taken;

  /** A server that has yet to be created. */
  public record PlannedServer(String name, Role role) {}

  /**
   * @param present existing servers; none for a new group
   * @param taken names that must not be given to new servers
   */
  public ServerNameAllocator(List<ServerRecord> present, Set<String> taken) {
    this.present = present;
    this.taken = taken;
  }

  /**
   * The servers that have to be added.
   *
   * @param requested requested number of servers for each role
   * @throws BackstayException if the group already has more servers than requested
   */
  List<PlannedServer> missingServers(Map<Role, Integer> requested) throws BackstayException {
    List<PlannedServer> planned = new ArrayList<>();
    for (Role role : ROLES) {
      List<String> names = names(role);
      // A host that has become the first one may rely on the other hosts' servers.
      boolean isRemote = role.holdsVolumeData() && !namesOfRole(role, taken).isEmpty();
      int least = role == Role.GATEWAY || isRemote ? 0 : 1;
      int number = requested.getOrDefault(role, Math.max(least, names.size()));
      if (number < names.size()) throw tooManyError(role, number, names);
      planned.addAll(allocate(role, number - names.size()));
    }
    return List.copyOf(planned);
  }

  /** Chooses names for {@code count} new servers of a role. */
  public List<PlannedServer> allocate(Role role, int count) {
    List<String> names = names(role);
    return Stream.iterate(0, i -> i + 1)
        .map(i -> initial(role) + i)
        .filter(name -> !names.contains(name) && !taken.contains(name))
        .limit(count)
        .map(name -> new PlannedServer(name, role))
        .toList();
  }

  /** Those of the names that {@link #allocate} gives to servers of a role. */
  public static List<String> namesOfRole(Role role, Collection<String> names) {
    return names.stream().filter(name -> name.startsWith(initial(role))).toList();
  }

  private static String initial(Role role) {
    return role.externalName().substring(0, 1);
  }

  List<ServerRecord> serversIncluding(List<ServerRecord> added) {
    return Stream.concat(present.stream(), added.stream())
        .sorted(Comparator.comparingInt(server -> ROLES.indexOf(server.role())))
        .toList();
  }

  private List<String> names(Role role) {
    return present.stream()
        .filter(server -> server.role() == role)
        .map(ServerRecord::name)
        .toList();
  }

  private static BackstayException tooManyError(Role role, int requested, List<String> names) {
    return ErrorCode.WRONG_STATE
        .exception("the group already has more servers than requested")
        .attempted(
            "set the number of servers with role %s to %d"
                .formatted(role.externalName(), requested))
        .found(String.join(", ", names))
        .next(
            "specify %d or more; to remove a server: backstay server remove NAME"
                .formatted(names.size()));
  }
}
