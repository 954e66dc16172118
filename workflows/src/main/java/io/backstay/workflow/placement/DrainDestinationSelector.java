package io.backstay.workflow.placement;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.ShippingSettings;
import io.backstay.model.VolumeRecord;
import io.backstay.policy.ServerResolver;
import io.backstay.wire.CatalogView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Chooses the server that takes over each volume of a drained server. */
public final class DrainDestinationSelector {
  private DrainDestinationSelector() {}

  /**
   * Picks a new server for each volume that depends on the drained server: the candidate that has
   * the fewest volumes and lacks this one. No server is picked if all candidates already have the
   * volume, or if a storage server is being drained.
   *
   * @param to the server that the user named, if any
   * @param reachable names of the servers that can be reached
   * @param stale volumes whose storage server does not have the newest record yet
   * @throws BackstayException {@code unknown-server} or {@code bad-input}
   */
  public static Map<String, Optional<String>> choose(
      CatalogView view,
      String server,
      Optional<String> to,
      Set<String> reachable,
      Set<String> stale)
      throws BackstayException {
    Role role = role(view, server);
    if (to.isPresent()) {
      new ServerResolver(view).byName(to.get(), role);
      if (to.get().equals(server))
        throw ErrorCode.BAD_INPUT
            .exception("a server cannot take over from itself")
            .attempted("drain " + server)
            .next("specify a different server with --to, or omit --to");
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
        .forEach(record ->
            serversOf(record, role)
                .forEach(candidate -> volumes.merge(candidate, 1, Integer::sum)));
    Map<String, Optional<String>> targets = new TreeMap<>();
    List<VolumeRecord> records = new ArrayList<>(view.volumes().values());
    records.sort(Comparator.comparing(VolumeRecord::volume));
    for (VolumeRecord record : records) {
      if (!record.dependsOnServer(server) && !stale.contains(record.volume())) continue;
      Optional<String> target =
          to.or(() -> substitute(record, server, reachable))
              .or(() ->
                  others.stream()
                      .filter(candidate -> !serversOf(record, role).contains(candidate))
                      // Pick an unreachable server only as a last resort; it may just be
                      // restarting.
                      .min(
                          Comparator.comparing((String candidate) -> !reachable.contains(candidate))
                              .thenComparing(candidate -> volumes.getOrDefault(candidate, 0))));
      target.ifPresent(candidate -> volumes.merge(candidate, 1, Integer::sum));
      targets.put(record.volume(), target);
    }
    return targets;
  }

  /** A copy that was made in place of a lost archive takes over from it. */
  private static Optional<String> substitute(
      VolumeRecord record, String server, Set<String> reachable) {
    if (!record.allArchives().contains(server) || record.substitutes().contains(server))
      return Optional.empty();
    return record.substitutes().stream().filter(reachable::contains).findFirst();
  }

  private static Role role(CatalogView view, String server) throws BackstayException {
    ServerRecord record =
        view.findServer(server)
            .orElseThrow(() ->
                new BackstayException(
                    view.notFoundError(
                        ErrorInfo.of(
                                ErrorCode.UNKNOWN_SERVER,
                                "there is no server '%s'".formatted(server))
                            .attempted("drain " + server)
                            .next("to see the group's servers: backstay status"))));
    if (record.role().holdsVolumeData()) return record.role();
    throw ErrorCode.BAD_INPUT
        .exception("no volume depends on a " + record.role().externalName())
        .attempted("drain " + server)
        .next("specify a storage server, a proxy or an archive");
  }

  private static List<String> serversOf(VolumeRecord record, Role role) {
    return switch (role) {
      case ARCHIVE -> record.allArchives();
      case PROXY -> record.shipping().map(ShippingSettings::proxies).orElse(List.of());
      case STORAGE -> List.of(record.storage());
      default -> List.of();
    };
  }
}
