package io.backstay.vm;

import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.Point;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.SignedContent;
import io.backstay.model.VmDisk;
import io.backstay.model.VmRestorePreview;
import io.backstay.model.VmRestoreRequest;
import io.backstay.model.VmVolumes;
import io.backstay.model.VolumeRecord;
import io.backstay.platform.Env;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.backstay.wire.UnreachableException;
import io.backstay.wire.VmRestoreReadCommand;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The backup moments of one virtual machine, at all archives that respond. Points belong to the
 * same moment if they have the same time.
 */
final class VmPointResolver {
  /** Limits the search for a complete moment, because each one needs its definition. */
  private static final int DEFINITIONS_MAX = 200;

  /**
   * @param disks the disks that have a point, without their paths
   * @param warnings for people
   */
  record VmPoint(
      Instant time,
      VmConfigBundle bundle,
      List<VmRestorePreview.Disk> disks,
      List<String> warnings) {}

  private record DiskCopies(Point point, List<VmRestorePreview.SourcePoint> copies) {
    long sizeBytes() {
      return point.sizeBytes();
    }
  }

  private final ServerRpc servers;
  private final Env env;
  private final VmVolumes volumes;
  private final VmRestoreRequest request;
  private final SignedContent access;

  /** Why an archive was not used, by name. */
  private final Map<String, String> unreachable = new TreeMap<>();

  /** By volume, then by archive in order of preference. */
  private final Map<String, Map<String, PointCursor>> cursors = new HashMap<>();

  VmPointResolver(
      ServerRpc servers,
      Env env,
      VmVolumes volumes,
      VmRestoreRequest request,
      SignedContent access) {
    this.servers = servers;
    this.env = env;
    this.volumes = volumes;
    this.request = request;
    this.access = access;
  }

  /**
   * The newest moment that has all disks of its own definition. The definition's point may be older
   * than those of the disks, because it is not backed up again when one disk's backup is repeated.
   */
  VmPoint newestComplete(CatalogView view)
      throws BackstayException, IOException, InterruptedException {
    for (ServerRecord archive : view.servers(Role.ARCHIVE))
      if (request.lost().equals(Optional.of(archive.host())))
        unreachable.put(archive.name(), "its host is lost");
    for (VolumeRecord record : volumes.all()) openCursors(view, record);
    Set<String> lacking = new TreeSet<>();
    Map.Entry<Instant, VmConfigBundle> read = null;
    int reads = 0;
    var newest = floorMoment(request.at().orElse(Instant.MAX));
    for (var moment = newest;
        moment.isPresent() && reads < DEFINITIONS_MAX;
        moment = floorMoment(moment.get().getKey().minusNanos(1))) {
      Optional<DiskCopies> defined = floor(volumes.definition(), moment.get().getKey());
      if (defined.isEmpty()) break;
      Point point = defined.get().point();
      boolean isUnchanged = read != null && !point.unchangedUntil().isBefore(read.getKey());
      if (!isUnchanged) reads++;
      read = Map.entry(point.time(), isUnchanged ? read.getValue() : bundle(defined.get()));
      Set<String> missing = expected(read.getValue());
      missing.removeAll(moment.get().getValue().keySet());
      if (missing.isEmpty()) return moment(moment.get(), read, lacking, newest.get().getKey());
      lacking.addAll(missing);
    }
    throw notFound(lacking);
  }

  /**
   * The last time up to the given one at which any disk has a point, with these points by target.
   */
  private Optional<Map.Entry<Instant, Map<String, DiskCopies>>> floorMoment(Instant time)
      throws BackstayException, InterruptedException {
    NavigableMap<Instant, Map<String, DiskCopies>> moments = new TreeMap<>();
    for (Map.Entry<String, VolumeRecord> disk : volumes.disks().entrySet())
      if (!request.without().contains(disk.getKey()))
        floor(disk.getValue(), time)
            .ifPresent(found ->
                moments
                    .computeIfAbsent(found.point().time(), _ -> new TreeMap<>())
                    .put(disk.getKey(), found));
    return Optional.ofNullable(moments.lastEntry());
  }

  private Set<String> expected(VmConfigBundle bundle) throws IOException {
    Set<String> targets = new TreeSet<>(volumes.disks().keySet());
    targets.retainAll(
        bundle.definition().toVm().disks().stream().map(VirtualMachine.Disk::target).toList());
    bundle.disks().ifPresent(targets::retainAll);
    targets.removeAll(request.without());
    return targets;
  }

  private VmPoint moment(
      Map.Entry<Instant, Map<String, DiskCopies>> moment,
      Map.Entry<Instant, VmConfigBundle> definition,
      Set<String> lacking,
      Instant newest) {
    List<String> warnings = new ArrayList<>();
    if (!lacking.isEmpty())
      warnings.add(
          "newer restore points exist (up to %s), but not for %s. To use them: --without %2$s"
              .formatted(newest.truncatedTo(ChronoUnit.SECONDS), String.join(",", lacking)));
    if (definition.getKey().isBefore(moment.getKey()) && definition.getValue().hasStateFiles())
      warnings.add(
          "the UEFI variables, TPM state and CD images are from an earlier backup, at "
              + definition.getKey().truncatedTo(ChronoUnit.SECONDS));
    if (unreachable.containsKey(volumes.definition().primary()))
      warnings.add(
          "the primary archive %s was not available, and may have a newer moment"
              .formatted(volumes.definition().primary()));
    List<VmRestorePreview.Disk> disks = new ArrayList<>();
    moment.getValue().forEach((target, diskCopies) -> disks.add(disk(target, diskCopies)));
    return new VmPoint(moment.getKey(), definition.getValue(), disks, warnings);
  }

  private VmRestorePreview.Disk disk(String target, DiskCopies diskCopies) {
    String volume = VmVolumes.volumeName(volumes.prefix(), target);
    return new VmRestorePreview.Disk(
        target, volume, diskCopies.sizeBytes(), diskCopies.copies(), "", "");
  }

  private VmConfigBundle bundle(DiskCopies diskCopies)
      throws BackstayException, IOException, InterruptedException {
    try {
      if (diskCopies.sizeBytes() > VmConfigBundle.SIZE_BYTES)
        throw new IOException("it is too large");
      VmConfigBundle bundle =
          VmConfigBundle.decode(
              new RemotePointDisk(servers, access, disk(VmDisk.DEFINITION, diskCopies), "", env)
                  .readUpToFinalHole());
      return new VmConfigBundle(
          VmDefinitionSchema.sanitize(bundle.definition()), bundle.disks(), bundle.files());
    } catch (UnreachableException e) {
      throw e;
    } catch (IOException e) {
      throw ErrorCode.CORRUPT
          .exception("the VM's definition cannot be read from its backup")
          .attempted(
              "read gid %d of %s".formatted(diskCopies.copies().getFirst().gid(), request.volume()))
          .found(String.valueOf(e.getMessage()))
          .next("choose an earlier moment with --at");
    }
  }

  /**
   * An archive on the target host comes first, because a guest that starts at once reads from it.
   */
  private void openCursors(CatalogView view, VolumeRecord record)
      throws BackstayException, InterruptedException {
    String host = view.hostOfServer(request.storage());
    List<String> archives =
        request
            .archive()
            .map(List::of)
            .orElse(
                Stream.concat(Stream.of(record.primary()), record.allArchives().stream())
                    .distinct()
                    .sorted(
                        Comparator.comparing(archive -> !view.hostOfServer(archive).equals(host)))
                    .toList());
    Map<String, PointCursor> byArchive = new LinkedHashMap<>();
    for (String archive : archives)
      byArchive.put(
          archive, new PointCursor(record.volume(), request.at(), which -> fetch(archive, which)));
    cursors.put(record.volume(), byArchive);
  }

  /** The volume's newest point up to this time, at all archives that have it. */
  private Optional<DiskCopies> floor(VolumeRecord record, Instant time)
      throws BackstayException, InterruptedException {
    NavigableMap<Instant, DiskCopies> found = new TreeMap<>();
    for (Map.Entry<String, PointCursor> archive : cursors.get(record.volume()).entrySet())
      archive
          .getValue()
          .floor(time)
          .ifPresent(point ->
              found
                  .computeIfAbsent(point.time(), _ -> new DiskCopies(point, new ArrayList<>()))
                  .copies()
                  .add(new VmRestorePreview.SourcePoint(archive.getKey(), point.gid())));
    return Optional.ofNullable(found.lastEntry()).map(Map.Entry::getValue);
  }

  private Reply.Points fetch(String archive, Command.ListPoints which)
      throws BackstayException, InterruptedException {
    try {
      if (!unreachable.containsKey(archive))
        return servers.query(
            archive, new VmRestoreReadCommand.ListRemotePoints(access, which), Reply.Points.class);
    } catch (BackstayException e) {
      // An archive that is still starting has the points, and an older moment would be wrong.
      if (e.error().code() == ErrorCode.STARTING) throw e;
      if (e.error().code() != ErrorCode.UNKNOWN_VOLUME)
        unreachable.put(archive, e.error().message());
    } catch (IOException e) {
      unreachable.put(archive, UnreachableException.reasonOf(e));
    }
    return new Reply.Points(List.of(), false, Optional.empty());
  }

  private BackstayException notFound(Set<String> lacking) {
    List<String> found = new ArrayList<>();
    if (!lacking.isEmpty()) found.add("its moments lack " + String.join(", ", lacking));
    unreachable.forEach(
        (archive, reason) -> found.add("%s was not used: %s".formatted(archive, reason)));
    return ErrorCode.POINT_NOT_FOUND
        .exception(
            "no moment%s has a restore point for every disk of %s"
                .formatted(request.at().map(at -> " until " + at).orElse(""), volumes.prefix()))
        .found(found.isEmpty() ? "no points" : String.join("; ", found))
        .next(
            lacking.isEmpty()
                ? "to list the points: backstay point list " + request.volume()
                : "to restore the VM without those disks, add --without "
                    + String.join(",", lacking));
  }
}
