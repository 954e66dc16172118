package io.backstay.vm;

import io.backstay.model.MachineOrder;
import io.backstay.model.MachinePreview;
import io.backstay.model.MachineVolumes;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.model.VmDisk;
import io.backstay.seam.Time;
import io.backstay.wire.BorrowCommand;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The backup moments of one virtual machine, at all archives that respond (rule V13). Points belong
 * to the same moment if they have the same time.
 */
final class Moments {
  /** Limits the search for a complete moment, because each one needs its definition. */
  private static final int DEFINITIONS_MAX = 200;

  /**
   * @param disks the disks that have a point, without their paths
   * @param warnings for people
   */
  record Moment(
      Instant time, Bundle bundle, List<MachinePreview.Disk> disks, List<String> warnings) {}

  private record Found(long sizeBytes, List<MachinePreview.Copy> copies) {}

  private final Servers servers;
  private final Time time;
  private final MachineVolumes volumes;
  private final MachineOrder order;
  private final Signed access;

  /** Why an archive was not used, by name. */
  private final Map<String, String> silent = new TreeMap<>();

  Moments(Servers servers, Time time, MachineVolumes volumes, MachineOrder order, Signed access) {
    this.servers = servers;
    this.time = time;
    this.volumes = volumes;
    this.order = order;
    this.access = access;
  }

  /**
   * The newest moment that has all disks of its own definition. The definition's point may be older
   * than those of the disks, because it is not backed up again when one disk's backup is repeated.
   */
  Moment newestComplete(CatalogView view)
      throws RefusedException, IOException, InterruptedException {
    for (ServerRecord archive : view.servers(Role.ARCHIVE))
      if (order.lost().equals(Optional.of(archive.node())))
        silent.put(archive.name(), "its host is lost");
    NavigableMap<Instant, Found> definitions = points(volumes.definition());
    NavigableMap<Instant, Map<String, Found>> moments = new TreeMap<>();
    for (Map.Entry<String, ProtectionRecord> disk : volumes.disks().entrySet())
      if (!order.without().contains(disk.getKey()))
        points(disk.getValue())
            .forEach((at, found) ->
                moments.computeIfAbsent(at, _ -> new TreeMap<>()).put(disk.getKey(), found));
    Set<String> lacking = new TreeSet<>();
    Map.Entry<Instant, Bundle> read = null;
    int reads = 0;
    for (Map.Entry<Instant, Map<String, Found>> moment : moments.descendingMap().entrySet()) {
      Instant defined = definitions.floorKey(moment.getKey());
      if (defined == null || reads == DEFINITIONS_MAX) break;
      if (read == null || !read.getKey().equals(defined)) {
        read = Map.entry(defined, bundle(definitions.get(defined)));
        reads++;
      }
      Set<String> missing = expected(read.getValue());
      missing.removeAll(moment.getValue().keySet());
      if (missing.isEmpty()) return moment(moment, read, lacking, moments.lastKey());
      lacking.addAll(missing);
    }
    throw none(lacking);
  }

  private Set<String> expected(Bundle bundle) throws IOException {
    Set<String> targets = new TreeSet<>(volumes.disks().keySet());
    targets.retainAll(
        bundle.definition().machine().disks().stream().map(VirtualMachine.Disk::target).toList());
    bundle.disks().ifPresent(targets::retainAll);
    targets.removeAll(order.without());
    return targets;
  }

  private Moment moment(
      Map.Entry<Instant, Map<String, Found>> moment,
      Map.Entry<Instant, Bundle> definition,
      Set<String> lacking,
      Instant newest) {
    List<String> warnings = new ArrayList<>();
    if (!lacking.isEmpty())
      warnings.add(
          "newer restore points exist (up to %s), but not for %s. To use them: --without %2$s"
              .formatted(newest.truncatedTo(ChronoUnit.SECONDS), String.join(",", lacking)));
    if (definition.getKey().isBefore(moment.getKey()) && definition.getValue().hasState())
      warnings.add(
          "the UEFI variables, TPM state and CD images are from an earlier backup, at "
              + definition.getKey().truncatedTo(ChronoUnit.SECONDS));
    if (silent.containsKey(volumes.definition().primary()))
      warnings.add(
          "the primary archive %s was not available, and may have a newer moment"
              .formatted(volumes.definition().primary()));
    List<MachinePreview.Disk> disks = new ArrayList<>();
    moment.getValue().forEach((target, found) -> disks.add(disk(target, found)));
    return new Moment(moment.getKey(), definition.getValue(), disks, warnings);
  }

  private MachinePreview.Disk disk(String target, Found found) {
    String volume = MachineVolumes.volume(volumes.prefix(), target);
    return new MachinePreview.Disk(target, volume, found.sizeBytes(), found.copies(), "", "");
  }

  private Bundle bundle(Found found) throws RefusedException, IOException, InterruptedException {
    try {
      if (found.sizeBytes() > Bundle.SIZE_BYTES) throw new IOException("it is too large");
      Bundle bundle =
          Bundle.read(
              new BorrowedDisk(servers, access, disk(VmDisk.DEFINITION, found), "", time)
                  .beginning());
      return new Bundle(
          DefinitionSchema.rebuild(bundle.definition()), bundle.disks(), bundle.files());
    } catch (UnreachableException e) {
      throw e;
    } catch (IOException e) {
      throw new RefusedException(
          Refusal.of(RefusalCode.CORRUPT, "the VM's definition cannot be read from its backup")
              .attempted(
                  "read gid %d of %s".formatted(found.copies().getFirst().gid(), order.volume()))
              .found(String.valueOf(e.getMessage()))
              .next("choose an earlier moment with --at"));
    }
  }

  private NavigableMap<Instant, Found> points(ProtectionRecord record)
      throws RefusedException, InterruptedException {
    NavigableMap<Instant, Found> points = new TreeMap<>();
    List<String> archives =
        order
            .archive()
            .map(List::of)
            .orElse(
                Stream.concat(Stream.of(record.primary()), record.copies().stream())
                    .distinct()
                    .toList());
    for (String archive : archives)
      for (Point point : points(archive, record.volume()))
        points
            .computeIfAbsent(point.time(), _ -> new Found(point.sizeBytes(), new ArrayList<>()))
            .copies()
            .add(new MachinePreview.Copy(archive, point.gid()));
    return points.headMap(order.at().orElse(Instant.MAX), true);
  }

  private List<Point> points(String archive, String volume)
      throws RefusedException, InterruptedException {
    List<Point> points = new ArrayList<>();
    try {
      for (var list = Optional.of(new Command.ListPoints(volume));
          list.isPresent() && !silent.containsKey(archive); ) {
        Reply.Points page =
            servers.ask(
                archive, new BorrowCommand.ListBorrowed(access, list.get()), Reply.Points.class);
        points.addAll(page.points());
        list = list.get().next(page);
      }
    } catch (RefusedException e) {
      // An archive that is still starting has the points, and an older moment would be wrong.
      if (e.refusal().code() == RefusalCode.STARTING) throw e;
      if (e.refusal().code() != RefusalCode.UNKNOWN_VOLUME)
        silent.put(archive, e.refusal().message());
    } catch (IOException e) {
      silent.put(archive, UnreachableException.reasonOf(e));
    }
    return points;
  }

  private RefusedException none(Set<String> lacking) {
    List<String> found = new ArrayList<>();
    if (!lacking.isEmpty()) found.add("its moments lack " + String.join(", ", lacking));
    silent.forEach((archive, why) -> found.add("%s was not used: %s".formatted(archive, why)));
    return new RefusedException(
        Refusal.of(
                RefusalCode.POINT_NOT_FOUND,
                "no moment%s has a restore point for every disk of %s"
                    .formatted(order.at().map(at -> " until " + at).orElse(""), volumes.prefix()))
            .found(found.isEmpty() ? "no points" : String.join("; ", found))
            .next(
                lacking.isEmpty()
                    ? "to list the points: backstay point list " + order.volume()
                    : "to restore the VM without those disks, add --without "
                        + String.join(",", lacking)));
  }
}
