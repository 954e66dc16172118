package io.backstay.policy;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.model.VolumeRecord;
import io.backstay.wire.CatalogView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Chooses archives so that a single failure cannot destroy all copies of a volume, and finds
 * volumes that lack this protection.
 *
 * <p>Two archives count as apart if they are on different hosts or have different values for a
 * label such as {@code rack}. Racks with the same name in two datacenters are different racks. An
 * archive without the label may be anywhere, so it never counts as apart from any other archive.
 */
public final class PlacementPolicy {
  /** For a group whose archives are not known. */
  public static final PlacementPolicy NONE =
      new PlacementPolicy(List.of(), List.of(), Map.of(), Set.of());

  private static final String DATACENTER = "datacenter";
  private static final String RACK = "rack";

  private final List<ServerRecord> archives;
  private final List<ServerRecord> storages;
  private final Map<String, VolumeRecord> volumes;
  private final Set<String> unreachable;

  /** Number of copies per archive, cached because a diagnosis needs it for every volume. */
  private final Map<String, Integer> counts = new HashMap<>();

  private PlacementPolicy(
      List<ServerRecord> archives,
      List<ServerRecord> storages,
      Map<String, VolumeRecord> volumes,
      Set<String> unreachable) {
    this.archives = archives;
    this.storages = storages;
    this.volumes = volumes;
    this.unreachable = unreachable;
    for (VolumeRecord record : volumes.values())
      for (String archive : record.allArchives()) counts.merge(archive, 1, Integer::sum);
  }

  public static PlacementPolicy of(CatalogView view) {
    ServerResolver servers = new ServerResolver(view);
    return new PlacementPolicy(
        servers.allWithRole(Role.ARCHIVE),
        servers.allWithRole(Role.STORAGE),
        view.volumes(),
        Set.of());
  }

  public PlacementPolicy withUnreachable(Set<String> unresponsive) {
    return new PlacementPolicy(archives, storages, volumes, unresponsive);
  }

  /**
   * The archives for the copies of a new volume, primary first.
   *
   * <p>The criteria, in order: reachable, on another host, in another rack, fewest volumes. If
   * possible, the primary is in the storage server's datacenter, because backups and restores use
   * the primary.
   *
   * @param storage the volume's storage server
   * @param named archives that the user chose; they always get copies
   * @param apart {@code host}, or a label whose value must differ for each copy
   * @throws BackstayException {@code too-few-archives}, which names what is missing
   */
  public List<ServerRecord> chooseArchives(
      String volume,
      ServerRecord storage,
      List<ServerRecord> named,
      int copies,
      Optional<String> apart)
      throws BackstayException {
    List<ServerRecord> existing = existing(volume);
    boolean isAsWanted =
        existing.size() == copies
            && existing.subList(0, named.size()).equals(named)
            && areApart(existing, apart);
    if (isAsWanted) return existing; // Already chosen by an interrupted run.
    if (archives.size() < copies) throw tooFewError(copies);
    List<ServerRecord> chosen = new ArrayList<>(named);
    Map<String, Integer> used = volumeCounts(volume);
    while (chosen.size() < copies) {
      List<ServerRecord> near = new ArrayList<>(chosen);
      near.add(storage);
      chosen.add(
          archives.stream()
              .filter(archive -> !chosen.contains(archive) && mayJoin(archive, chosen, apart))
              .min(bestFirst(near, used))
              .orElseThrow(() -> colocatedError(copies, archives, apart.orElseThrow())));
    }
    if (!areApart(chosen, apart)) throw colocatedError(copies, chosen, apart.orElseThrow());
    if (named.isEmpty())
      chosen.sort(Comparator.comparing(server -> isApart(server, storage, DATACENTER)));
    return List.copyOf(chosen);
  }

  /**
   * The archive for one more copy of a volume, by the criteria of {@link #chooseArchives}.
   *
   * @param staying the copies that are reachable
   * @param planned number of copies that each archive is about to get
   */
  public Optional<String> chooseAdditionalArchive(
      VolumeRecord record,
      List<String> staying,
      List<String> candidates,
      Map<String, Integer> planned) {
    List<ServerRecord> near = new ArrayList<>(known(staying));
    storages.stream().filter(server -> server.name().equals(record.storage())).forEach(near::add);
    Map<String, Integer> used = volumeCounts(record.volume());
    planned.forEach((archive, count) -> used.merge(archive, count, Integer::sum));
    return known(candidates).stream().min(bestFirst(near, used)).map(ServerRecord::name);
  }

  private Comparator<ServerRecord> bestFirst(List<ServerRecord> near, Map<String, Integer> used) {
    return Comparator.comparing((ServerRecord server) -> unreachable.contains(server.name()))
        .thenComparing(server -> isColocated(server, near, ServerRecord.HOST_LABEL))
        .thenComparing(server -> isColocated(server, near, RACK))
        .thenComparing(server -> used.getOrDefault(server.name(), 0));
  }

  private List<ServerRecord> existing(String volume) {
    VolumeRecord record = volumes.get(volume);
    return record == null ? List.of() : known(record.allArchives());
  }

  private List<ServerRecord> known(List<String> names) {
    return names.stream()
        .flatMap(name -> archives.stream().filter(archive -> archive.name().equals(name)))
        .toList();
  }

  private Map<String, Integer> volumeCounts(String except) {
    Map<String, Integer> numbers = new HashMap<>(counts);
    if (volumes.containsKey(except))
      for (String archive : volumes.get(except).allArchives())
        numbers.merge(archive, -1, Integer::sum);
    return numbers;
  }

  private static boolean mayJoin(
      ServerRecord archive, List<ServerRecord> chosen, Optional<String> apart) {
    return apart.isEmpty()
        || archive.labelValue(apart.get()).isPresent()
            && chosen.stream().allMatch(other -> isApart(archive, other, apart.get()));
  }

  private static boolean areApart(List<ServerRecord> copies, Optional<String> apart) {
    for (ServerRecord server : copies)
      if (!mayJoin(server, copies.stream().filter(other -> !other.equals(server)).toList(), apart))
        return false;
    return true;
  }

  private static boolean isApart(ServerRecord server, ServerRecord other, String label) {
    if (!areKnown(server, other, label)) return false;
    return !server.labelValue(label).equals(other.labelValue(label))
        || !label.equals(ServerRecord.HOST_LABEL)
            && areKnown(server, other, DATACENTER)
            && !server.labelValue(DATACENTER).equals(other.labelValue(DATACENTER));
  }

  private static boolean areKnown(ServerRecord server, ServerRecord other, String label) {
    return server.labelValue(label).isPresent() && other.labelValue(label).isPresent();
  }

  /** Whether {@code server} is known to share a location with any of the other servers. */
  private static boolean isColocated(ServerRecord server, List<ServerRecord> others, String label) {
    return others.stream()
        .anyMatch(other -> areKnown(server, other, label) && !isApart(server, other, label));
  }

  /**
   * A warning that a single failure could destroy all copies of a volume.
   *
   * @param betterArchive an archive in another location
   * @param continuous whether that archive should also receive the log
   */
  public record ColocationWarning(String description, String betterArchive, boolean continuous) {}

  /**
   * Warns if a single failure could destroy all copies of a volume, and suggests another archive.
   *
   * <p>Warns only if an archive exists on another host or in another rack. A group on one host, or
   * with all archives in one rack, gets no warning, because no command would help. There is no
   * warning for copies in one datacenter, which is often intended, or for three copies in two
   * racks, since no single rack holds all of them.
   *
   * <p>A volume with one copy gets a warning if one failure could destroy both that copy and the
   * source.
   */
  public Optional<ColocationWarning> findColocation(VolumeRecord record) {
    List<ServerRecord> copies = known(record.allArchives());
    if (copies.isEmpty() || copies.size() < record.allArchives().size()) return Optional.empty();
    if (copies.size() == 1) return findSourceColocation(record, copies.getFirst());
    for (String label : List.of(RACK, ServerRecord.HOST_LABEL)) {
      ServerRecord first = copies.getFirst();
      if (!copies.stream().allMatch(copy -> isColocated(copy, List.of(first), label))) continue;
      Map<String, Integer> used = volumeCounts(record.volume());
      Optional<ServerRecord> better =
          archives.stream()
              .filter(archive -> isApart(archive, first, label))
              .min(
                  Comparator.comparing((ServerRecord server) ->
                          isColocated(server, copies, ServerRecord.HOST_LABEL))
                      .thenComparing(server -> used.getOrDefault(server.name(), 0)));
      if (better.isPresent())
        return Optional.of(
            findColocation(
                record,
                "all its copies are %s: %s".formatted(in(label, first), names(copies)),
                better.get(),
                label));
    }
    return Optional.empty();
  }

  private Optional<ColocationWarning> findSourceColocation(VolumeRecord record, ServerRecord copy) {
    boolean isBeside =
        storages.stream()
            .anyMatch(server ->
                server.name().equals(record.storage()) && server.host().equals(copy.host()));
    if (!isBeside) return Optional.empty();
    Map<String, Integer> used = volumeCounts(record.volume());
    return archives.stream()
        .filter(archive -> !archive.host().equals(copy.host()))
        .min(Comparator.comparing(server -> used.getOrDefault(server.name(), 0)))
        .map(better ->
            findColocation(
                record,
                "its only copy is on the same host as the volume (%s): %s"
                    .formatted(copy.host(), copy.name()),
                better,
                ServerRecord.HOST_LABEL));
  }

  private static ColocationWarning findColocation(
      VolumeRecord record, String words, ServerRecord better, String label) {
    return new ColocationWarning(
        "%s. Add one %s".formatted(words, in(label, better)),
        better.name(),
        record.kind() == VolumeKind.LOGGED && record.replicas().isEmpty());
  }

  /** Such as "in rack r1", "on host n0". */
  private static String in(String label, ServerRecord server) {
    return "%s %s %s".formatted(preposition(label), label, server.labelValue(label).orElseThrow());
  }

  private static String preposition(String label) {
    return label.equals(ServerRecord.HOST_LABEL) ? "on" : "in";
  }

  private static String names(List<ServerRecord> servers) {
    return servers.stream().map(ServerRecord::name).collect(Collectors.joining(", "));
  }

  private BackstayException tooFewError(int copies) {
    return ErrorCode.TOO_FEW_ARCHIVES
        .exception("%d copies need %d archives".formatted(copies, copies))
        .found(archives.isEmpty() ? "no archives" : "archives in the group: " + names(archives))
        .next(
            "add archives with 'backstay up --archives %d', or request fewer copies"
                .formatted(copies));
  }

  /**
   * @param among the archives that the user named, or else all archives
   */
  private static BackstayException colocatedError(
      int copies, List<ServerRecord> among, String label) {
    List<ServerRecord> nowhere =
        among.stream().filter(archive -> archive.labelValue(label).isEmpty()).toList();
    String set = "backstay server set %s --location " + label + "=NAME";
    String next =
        label.equals(ServerRecord.HOST_LABEL)
            ? "add an archive on another host, or omit --spread"
            : nowhere.isEmpty()
                ? "add an archive in another %s, or correct the labels: %s"
                    .formatted(label, set.formatted(among.getLast().name()))
                : "label each archive with its location: "
                    + set.formatted(nowhere.getFirst().name());
    return ErrorCode.TOO_FEW_ARCHIVES
        .exception(
            "%d copies require archives %s %d different %ss"
                .formatted(copies, preposition(label), copies, label))
        .found(places(among, nowhere, label))
        .next(next);
  }

  /**
   * Such as "all in rack r1: a0, a1", or "rack r1: a0, a1; rack r2: a2; without the label 'rack':
   * a3".
   */
  private static String places(List<ServerRecord> among, List<ServerRecord> nowhere, String label) {
    Map<String, List<ServerRecord>> places =
        among.stream()
            .filter(archive -> archive.labelValue(label).isPresent())
            .collect(
                Collectors.groupingBy(
                    archive -> archive.labelValue(label).orElseThrow(),
                    TreeMap::new,
                    Collectors.toList()));
    if (places.size() == 1 && nowhere.isEmpty())
      return "all %s: %s".formatted(in(label, among.getFirst()), names(among));
    List<String> known = new ArrayList<>();
    places.forEach(
        (place, colocated) -> known.add("%s %s: %s".formatted(label, place, names(colocated))));
    if (!nowhere.isEmpty())
      known.add("without the label '%s': %s".formatted(label, names(nowhere)));
    return String.join("; ", known);
  }
}
