package io.backstay.host.group;

import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
public final class Roster {
  /** The order in which servers are started and listed in the group file. */
  static final List<Role> ROLES =
      List.of(Role.CATALOG, Role.STORAGE, Role.PROXY, Role.ARCHIVE, Role.WORKER, Role.GATEWAY);

  private final List<ServerRecord> present;
  private final Set<String> taken;

  /** A server that has yet to be created. */
  public record Seat(String name, Role role) {}

  /**
   * @param present existing servers; none for a new group
   * @param taken names that must not be given to new servers
   */
  public Roster(List<ServerRecord> present, Set<String> taken) {
    this.present = present;
    this.taken = taken;
  }

  /**
   * The servers that have to be added.
   *
   * @param wished requested number of servers for each role
   * @throws RefusedException if the group already has more servers than requested
   */
  List<Seat> lacking(Map<Role, Integer> wished) throws RefusedException {
    List<Seat> seats = new ArrayList<>();
    for (Role role : ROLES) {
      List<String> names = names(role);
      // A host that has become the first one may rely on the other hosts' servers.
      boolean isElsewhere = role.storesVolumes() && !named(role, taken).isEmpty();
      int least = role == Role.GATEWAY || isElsewhere ? 0 : 1;
      int number = wished.getOrDefault(role, Math.max(least, names.size()));
      if (number < names.size()) throw tooMany(role, number, names);
      seats.addAll(more(role, number - names.size()));
    }
    return List.copyOf(seats);
  }

  /** Chooses names for {@code count} new servers of a role. */
  public List<Seat> more(Role role, int count) {
    List<String> names = names(role);
    return Stream.iterate(0, i -> i + 1)
        .map(i -> initial(role) + i)
        .filter(name -> !names.contains(name) && !taken.contains(name))
        .limit(count)
        .map(name -> new Seat(name, role))
        .toList();
  }

  /** Those of the names that {@link #more} gives to servers of a role. */
  public static List<String> named(Role role, Collection<String> names) {
    return names.stream().filter(name -> name.startsWith(initial(role))).toList();
  }

  private static String initial(Role role) {
    return role.word().substring(0, 1);
  }

  List<ServerRecord> with(List<ServerRecord> added) {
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

  private static RefusedException tooMany(Role role, int wished, List<String> names) {
    return new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the group already has more servers than requested")
            .attempted(
                "set the number of servers with role %s to %d".formatted(role.word(), wished))
            .found(String.join(", ", names))
            .next(
                "specify %d or more; to remove a server: backstay server remove NAME"
                    .formatted(names.size())));
  }
}
