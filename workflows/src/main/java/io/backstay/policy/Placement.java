package io.backstay.policy;

import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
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
 * Chooses archives so that one accident does not destroy all copies of a volume, and finds volumes
 * for which it would (rule R7).
 *
 * <p>Two archives are apart if they are on different nodes, or if a label such as {@code rack} has
 * different values. Racks of the same name in two datacenters are different racks. An archive
 * without the label may be anywhere, so it is never apart from another one.
 */
public final class Placement {
  /** For a group whose archives are not known. */
  public static final Placement NONE = new Placement(List.of(), List.of(), Map.of(), Set.of());

  private static final String DATACENTER = "datacenter";
  private static final String RACK = "rack";

  private final List<ServerRecord> archives;
  private final List<ServerRecord> storages;
  private final Map<String, ProtectionRecord> volumes;
  private final Set<String> away;

  /**
   * The number of copies at each archive. Counted once, because a diagnosis asks for each volume.
   */
  private final Map<String, Integer> counts = new HashMap<>();

  private Placement(
      List<ServerRecord> archives,
      List<ServerRecord> storages,
      Map<String, ProtectionRecord> volumes,
      Set<String> away) {
    this.archives = archives;
    this.storages = storages;
    this.volumes = volumes;
    this.away = away;
    for (ProtectionRecord record : volumes.values())
      for (String archive : record.copies()) counts.merge(archive, 1, Integer::sum);
  }

  public static Placement of(CatalogView view) {
    GroupServers servers = new GroupServers(view);
    return new Placement(
        servers.all(Role.ARCHIVE), servers.all(Role.STORAGE), view.volumes(), Set.of());
  }

  /** The same placement, but without these archives, which do not answer now. */
  Placement without(Set<String> notAnswering) {
    return new Placement(archives, storages, volumes, notAnswering);
  }

  /**
   * The archives for the copies of a new volume, the primary one first.
   *
   * <p>If there is a choice, it prefers archives that answer, then those on another node, then
   * those in another rack, then the one with the fewest volumes. The primary one is in the
   * datacenter of the storage, if possible, because backups and restores use it.
   *
   * @param storage of the volume
   * @param named archives that the user chose; they get copies in any case
   * @param apart {@code node} or a label: all copies must differ in it
   * @throws RefusedException {@code too-few-archives}, which names what is missing
   */
  List<ServerRecord> choose(
      String volume,
      ServerRecord storage,
      List<ServerRecord> named,
      int copies,
      Optional<String> apart)
      throws RefusedException {
    List<ServerRecord> existing = existing(volume);
    boolean isAsWanted =
        existing.size() == copies
            && existing.subList(0, named.size()).equals(named)
            && areApart(existing, apart);
    if (isAsWanted) return existing; // An interrupted run has chosen them.
    if (archives.size() < copies) throw tooFew(copies);
    List<ServerRecord> chosen = new ArrayList<>(named);
    Map<String, Integer> used = volumesAtEach(volume);
    while (chosen.size() < copies) {
      List<ServerRecord> near = new ArrayList<>(chosen);
      near.add(storage);
      chosen.add(
          archives.stream()
              .filter(archive -> !chosen.contains(archive) && mayJoin(archive, chosen, apart))
              .min(
                  Comparator.comparing((ServerRecord one) -> away.contains(one.name()))
                      .thenComparing(one -> isBeside(one, near, ServerRecord.NODE))
                      .thenComparing(one -> isBeside(one, near, RACK))
                      .thenComparing(one -> used.getOrDefault(one.name(), 0)))
              .orElseThrow(() -> tooNear(copies, archives, apart.orElseThrow())));
    }
    if (!areApart(chosen, apart)) throw tooNear(copies, chosen, apart.orElseThrow());
    if (named.isEmpty())
      chosen.sort(Comparator.comparing(one -> isApart(one, storage, DATACENTER)));
    return List.copyOf(chosen);
  }

  private List<ServerRecord> existing(String volume) {
    ProtectionRecord record = volumes.get(volume);
    return record == null ? List.of() : known(record.copies());
  }

  private List<ServerRecord> known(List<String> names) {
    return names.stream()
        .flatMap(name -> archives.stream().filter(archive -> archive.name().equals(name)))
        .toList();
  }

  private Map<String, Integer> volumesAtEach(String except) {
    Map<String, Integer> numbers = new HashMap<>(counts);
    if (volumes.containsKey(except))
      for (String archive : volumes.get(except).copies()) numbers.merge(archive, -1, Integer::sum);
    return numbers;
  }

  private static boolean mayJoin(
      ServerRecord archive, List<ServerRecord> chosen, Optional<String> apart) {
    return apart.isEmpty()
        || archive.place(apart.get()).isPresent()
            && chosen.stream().allMatch(other -> isApart(archive, other, apart.get()));
  }

  private static boolean areApart(List<ServerRecord> copies, Optional<String> apart) {
    for (ServerRecord one : copies)
      if (!mayJoin(one, copies.stream().filter(other -> !other.equals(one)).toList(), apart))
        return false;
    return true;
  }

  /** Whether they are known to be in different places. */
  private static boolean isApart(ServerRecord one, ServerRecord other, String label) {
    if (!areKnown(one, other, label)) return false;
    return !one.place(label).equals(other.place(label))
        || !label.equals(ServerRecord.NODE)
            && areKnown(one, other, DATACENTER)
            && !one.place(DATACENTER).equals(other.place(DATACENTER));
  }

  private static boolean areKnown(ServerRecord one, ServerRecord other, String label) {
    return one.place(label).isPresent() && other.place(label).isPresent();
  }

  /** Whether one of the others is known to be in the same place. */
  private static boolean isBeside(ServerRecord one, List<ServerRecord> others, String label) {
    return others.stream()
        .anyMatch(other -> areKnown(one, other, label) && !isApart(one, other, label));
  }

  /**
   * A warning that one accident would destroy all copies of a volume.
   *
   * @param better an archive in another place
   * @param continuous whether that archive should get the log, too
   */
  public record Together(String words, String better, boolean continuous) {}

  /**
   * Warns if one accident would destroy all copies of a volume, and names an archive that helps.
   *
   * <p>There is a warning only if an archive on another node, or in another rack, exists. So there
   * is none for a group on one machine, or with all archives in one rack: no command would help
   * there. Copies in one datacenter cause no warning, because many administrators want that. Three
   * copies in two racks cause none either, because no single rack has all of them.
   *
   * <p>A single copy causes a warning if it is lost together with the volume itself.
   */
  public Optional<Together> together(ProtectionRecord record) {
    List<ServerRecord> copies = known(record.copies());
    if (copies.isEmpty() || copies.size() < record.copies().size()) return Optional.empty();
    if (copies.size() == 1) return besideVolume(record, copies.getFirst());
    for (String label : List.of(RACK, ServerRecord.NODE)) {
      ServerRecord first = copies.getFirst();
      if (!copies.stream().allMatch(copy -> isBeside(copy, List.of(first), label))) continue;
      Map<String, Integer> used = volumesAtEach(record.volume());
      Optional<ServerRecord> better =
          archives.stream()
              .filter(archive -> isApart(archive, first, label))
              .min(
                  Comparator.comparing(
                          (ServerRecord one) -> isBeside(one, copies, ServerRecord.NODE))
                      .thenComparing(one -> used.getOrDefault(one.name(), 0)));
      if (better.isPresent())
        return Optional.of(
            together(
                record,
                "all its copies are %s: %s".formatted(in(label, first), names(copies)),
                better.get(),
                label));
    }
    return Optional.empty();
  }

  private Optional<Together> besideVolume(ProtectionRecord record, ServerRecord copy) {
    boolean isBeside =
        storages.stream()
            .anyMatch(one -> one.name().equals(record.storage()) && one.node().equals(copy.node()));
    if (!isBeside) return Optional.empty();
    Map<String, Integer> used = volumesAtEach(record.volume());
    return archives.stream()
        .filter(archive -> !archive.node().equals(copy.node()))
        .min(Comparator.comparing(one -> used.getOrDefault(one.name(), 0)))
        .map(better ->
            together(
                record,
                "its only copy is on the host of the volume, %s: %s"
                    .formatted(copy.node(), copy.name()),
                better,
                ServerRecord.NODE));
  }

  private static Together together(
      ProtectionRecord record, String words, ServerRecord better, String label) {
    return new Together(
        "%s. Add one %s".formatted(words, in(label, better)),
        better.name(),
        record.kind() == VolumeKind.LOGGED && record.replicas().isEmpty());
  }

  /** Such as "in rack r1", "on node n0". */
  private static String in(String label, ServerRecord server) {
    return "%s %s %s".formatted(preposition(label), label, server.place(label).orElseThrow());
  }

  private static String preposition(String label) {
    return label.equals(ServerRecord.NODE) ? "on" : "in";
  }

  private static String names(List<ServerRecord> servers) {
    return servers.stream().map(ServerRecord::name).collect(Collectors.joining(", "));
  }

  private RefusedException tooFew(int copies) {
    return new RefusedException(
        Refusal.of(
                RefusalCode.TOO_FEW_ARCHIVES,
                "%d copies need %d archives".formatted(copies, copies))
            .found(archives.isEmpty() ? "no archives" : "archives of the group: " + names(archives))
            .next(
                "add archives with 'backstay up --archives %d', or ask for fewer copies"
                    .formatted(copies)));
  }

  /**
   * @param among archives that the user named, or all
   */
  private static RefusedException tooNear(int copies, List<ServerRecord> among, String label) {
    List<ServerRecord> nowhere =
        among.stream().filter(archive -> archive.place(label).isEmpty()).toList();
    String set = "backstay server set %s --label " + label + "=NAME";
    String next =
        label.equals(ServerRecord.NODE)
            ? "add an archive on another machine, or leave out --spread"
            : nowhere.isEmpty()
                ? "add an archive in another %s, or correct the labels: %s"
                    .formatted(label, set.formatted(among.getLast().name()))
                : "say where each archive is: " + set.formatted(nowhere.getFirst().name());
    return new RefusedException(
        Refusal.of(
                RefusalCode.TOO_FEW_ARCHIVES,
                "%d copies need archives %s %d %ss"
                    .formatted(copies, preposition(label), copies, label))
            .found(places(among, nowhere, label))
            .next(next));
  }

  /**
   * Such as "all in rack r1: a0, a1", or "rack r1: a0, a1; rack r2: a2; without the label 'rack':
   * a3".
   */
  private static String places(List<ServerRecord> among, List<ServerRecord> nowhere, String label) {
    Map<String, List<ServerRecord>> places =
        among.stream()
            .filter(archive -> archive.place(label).isPresent())
            .collect(
                Collectors.groupingBy(
                    archive -> archive.place(label).orElseThrow(),
                    TreeMap::new,
                    Collectors.toList()));
    if (places.size() == 1 && nowhere.isEmpty())
      return "all %s: %s".formatted(in(label, among.getFirst()), names(among));
    List<String> known = new ArrayList<>();
    places.forEach((place, there) -> known.add("%s %s: %s".formatted(label, place, names(there))));
    if (!nowhere.isEmpty())
      known.add("without the label '%s': %s".formatted(label, names(nowhere)));
    return String.join("; ", known);
  }
}
