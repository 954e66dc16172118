package io.backstay.workflow.placement;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Shipping;
import io.backstay.policy.GroupServers;
import io.backstay.wire.CatalogView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Chooses the server that takes over each volume of a drained server (rule R9). */
public final class DrainTargets {
  private DrainTargets() {}

  /**
   * Picks a new server for each volume that depends on the drained server: the candidate that has
   * the fewest volumes and lacks this one. No server is picked if all candidates already have the
   * volume, or if a storage server is being drained.
   *
   * @param to the server that the user named, if any
   * @param answering names of the servers that can be reached
   * @param stale volumes whose storage server does not have the newest record yet
   * @throws RefusedException {@code unknown-server} or {@code bad-input}
   */
  public static Map<String, Optional<String>> choose(
      CatalogView view,
      String server,
      Optional<String> to,
      Set<String> answering,
      Set<String> stale)
      throws RefusedException {
    Role role = role(view, server);
    if (to.isPresent()) {
      new GroupServers(view).named(to.get(), role);
      if (to.get().equals(server))
        throw new RefusedException(
            Refusal.of(RefusalCode.BAD_INPUT, "a server cannot take over from itself")
                .attempted("drain " + server)
                .next("specify a different server with --to, or omit --to"));
    }
    List<String> others =
        view.servers(role).stream()
            .map(ServerRecord::name)
            .filter(name -> !name.equals(server))
            .sorted()
            .toList();
    Map<String, Integer> volumes = new HashMap<>();
    view.volumes()
        .values()
        .forEach(record -> its(record, role).forEach(one -> volumes.merge(one, 1, Integer::sum)));
    Map<String, Optional<String>> targets = new TreeMap<>();
    List<ProtectionRecord> records = new ArrayList<>(view.volumes().values());
    records.sort(Comparator.comparing(ProtectionRecord::volume));
    for (ProtectionRecord record : records) {
      if (!record.dependsOn(server) && !stale.contains(record.volume())) continue;
      Optional<String> target =
          to.or(() -> substitute(record, server, answering))
              .or(() ->
                  others.stream()
                      .filter(one -> !its(record, role).contains(one))
                      // Pick an unreachable server only as a last resort; it may just be
                      // restarting.
                      .min(
                          Comparator.comparing((String one) -> !answering.contains(one))
                              .thenComparing(one -> volumes.getOrDefault(one, 0))));
      target.ifPresent(one -> volumes.merge(one, 1, Integer::sum));
      targets.put(record.volume(), target);
    }
    return targets;
  }

  /** A copy that was made in place of a lost archive takes over from it (rule Q12). */
  private static Optional<String> substitute(
      ProtectionRecord record, String server, Set<String> answering) {
    if (!record.copies().contains(server) || record.substitutes().contains(server))
      return Optional.empty();
    return record.substitutes().stream().filter(answering::contains).findFirst();
  }

  private static Role role(CatalogView view, String server) throws RefusedException {
    ServerRecord record =
        view.server(server)
            .orElseThrow(() ->
                new RefusedException(
                    view.absent(
                        Refusal.of(
                                RefusalCode.UNKNOWN_SERVER,
                                "there is no server '%s'".formatted(server))
                            .attempted("drain " + server)
                            .next("to see the group's servers: backstay status"))));
    if (record.role().storesVolumes()) return record.role();
    throw new RefusedException(
        Refusal.of(RefusalCode.BAD_INPUT, "no volume depends on a " + record.role().word())
            .attempted("drain " + server)
            .next("specify a storage server, a proxy or an archive"));
  }

  private static List<String> its(ProtectionRecord record, Role role) {
    return switch (role) {
      case ARCHIVE -> record.copies();
      case PROXY -> record.shipping().map(Shipping::proxies).orElse(List.of());
      case STORAGE -> List.of(record.storage());
      default -> List.of();
    };
  }
}
