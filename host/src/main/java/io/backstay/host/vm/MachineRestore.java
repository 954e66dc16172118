package io.backstay.host.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.client.GroupClient;
import io.backstay.client.point.ArchivePoints;
import io.backstay.client.run.Follower;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupFile;
import io.backstay.host.vm.Definition.NewDisk;
import io.backstay.host.vm.VirtualMachine.Disk;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.wire.Command.ListPoints;
import io.backstay.workflow.Restore;
import io.backstay.workflow.WhichPoint;
import java.io.IOException;
import java.net.URI;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Restores a virtual machine: its disks as they were at one moment, and its definition. */
public final class MachineRestore {
  private static final DateTimeFormatter FILE_TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss").withZone(ZoneOffset.UTC);

  private final LocalGroup local;
  private final GroupFile group;
  private final GroupClient client;
  private final Libvirt libvirt;
  private final Request request;
  private final String name;
  private final Follower follower;

  /**
   * What to restore.
   *
   * @param machine name or UUID of the VM, which need not exist any more
   * @param newName name for a copy alongside the original; empty to attach the restored disks to
   *     the original, which must be off
   * @param at restore the last backup before this time; empty for the newest backup
   * @param directory where to put the new disks; an absolute path on this host
   * @param start whether to start the VM immediately and copy its data while it runs
   */
  public record Request(
      String machine,
      Optional<String> newName,
      Optional<Instant> at,
      Path directory,
      boolean start) {
    public Request {
      newName.ifPresent(name -> Names.requireNew("VM", name));
    }
  }

  /**
   * @param follower waits for the restore of each disk
   */
  public MachineRestore(LocalGroup local, Libvirt libvirt, Request request, Follower follower)
      throws RefusedException, IOException {
    this.local = local;
    this.group = local.running();
    this.client = local.client(group);
    this.libvirt = libvirt;
    this.request = request;
    this.name = request.machine();
    this.follower = follower;
  }

  /**
   * @param time the restored moment
   * @param disks the restored files, keyed by target
   * @param former file with the VM's previous definition
   * @param warnings human-readable notes on what was not restored
   */
  public record Restored(
      String vm,
      Instant time,
      Map<String, String> disks,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> former,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> warnings) {}

  /**
   * @param say receives progress messages
   */
  public Restored run(Consumer<String> say)
      throws RefusedException, IOException, InterruptedException {
    Collection<ProtectionRecord> all = client.volumes().records().values();
    VolumeNames names = new VolumeNames(all);
    String uuid = uuid(names);
    boolean isInPlace = request.newName().isEmpty();
    if (isInPlace) requireOwnHost(names.definitions().get(uuid));
    Map<String, Copies> copies = copies(all, uuid);
    Moment moment = moment(copies);
    RestoredMachine machine =
        isInPlace
            ? RestoredMachine.original(
                libvirt,
                uuid,
                Optional.of(name).filter(typed -> !typed.equals(uuid)),
                moment.machine().name())
            : RestoredMachine.beside(libvirt, request.newName().get());
    // For the original VM, the new file names must differ from those of its current disks.
    String files =
        isInPlace
            ? "%s-%s"
                .formatted(
                    VolumeNames.prefix(names.definitions().get(uuid)),
                    FILE_TIME.format(client.connection().time().now()))
            : machine.name();
    return new Copying(machine, say, copies, request.directory(), files).run(moment);
  }

  /** If restored on another host, the VM would exist twice with the same UUID and MAC addresses. */
  private void requireOwnHost(ProtectionRecord definition)
      throws RefusedException, IOException, InterruptedException {
    if (group.has(definition.storage())) return;
    String host =
        client.servers().all().stream()
            .filter(server -> server.name().equals(definition.storage()))
            .findFirst()
            .map(ServerRecord::node)
            .orElse("another host");
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the virtual machine belongs to another host")
            .attempted("restore %s in place on %s".formatted(name, group.node()))
            .found("the VM is backed up from host " + host)
            .next("run the command on %s, or make a copy here with --as NAME".formatted(host)));
  }

  /**
   * Copies the data of one backup moment to a VM.
   *
   * @param copies the backups, keyed by target
   * @param to directory for the new disks
   * @param files name prefix for the new files
   */
  private final class Copying {
    private final RestoredMachine machine;
    private final Consumer<String> say;
    private final Map<String, Copies> copies;
    private final Path to;
    private final String files;

    /** The saved definition, which lets the user switch the VM back to its previous disks. */
    private final Path former;

    Copying(
        RestoredMachine machine,
        Consumer<String> say,
        Map<String, Copies> copies,
        Path to,
        String files) {
      this.machine = machine;
      this.say = say;
      this.copies = copies;
      this.to = to;
      this.files = files;
      this.former = to.resolve(files + "-former.xml");
    }

    Restored run(Moment moment) throws RefusedException, IOException, InterruptedException {
      if (machine.former().isPresent()) keepFormer(machine.former().get());
      Map<String, NewDisk> disks = request.start() ? start(moment) : copy(moment);
      Map<String, String> paths = new TreeMap<>();
      disks.forEach((target, disk) -> paths.put(target, disk.file().toString()));
      return new Restored(
          machine.name(),
          moment.time(),
          paths,
          machine.former().map(_ -> former.toString()),
          warnings(moment));
    }

    /** Makes the file owner-only, because a definition can contain passwords. */
    private void keepFormer(Definition definition) throws IOException {
      var how =
          Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
      var owner =
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
      try (var out = Channels.newOutputStream(Files.newByteChannel(former, how, owner))) {
        out.write(definition.xml().getBytes(StandardCharsets.UTF_8));
      }
    }

    private List<String> warnings(Moment moment) throws IOException {
      List<String> warnings = new ArrayList<>();
      if (moment.newest().isAfter(moment.time()))
        warnings.add(
            "newer restore points exist (up to %s), but only for some of the disks"
                .formatted(moment.newest().truncatedTo(ChronoUnit.SECONDS)));
      for (Disk disk : moment.machine().disks()) {
        if (!moment.disks().contains(disk.target()))
          warnings.add(
              "%s is not backed up, so %s"
                  .formatted(
                      disk.target(),
                      machine.former().isPresent()
                          ? "it is left unchanged"
                          : "it is omitted from the restored VM"));
        else if (disk.isEncrypted())
          warnings.add("%s was encrypted, but the restored disk is not".formatted(disk.target()));
      }
      return warnings;
    }

    private Path file(String target, String format) {
      return to.resolve("%s-%s.%s".formatted(files, target, format));
    }

    private Map<String, NewDisk> copy(Moment moment)
        throws RefusedException, IOException, InterruptedException {
      Map<String, NewDisk> disks = new TreeMap<>();
      boolean isMade = false;
      try {
        for (String target : moment.disks()) {
          Path file = file(target, "img");
          restore(copies.get(target), moment.time(), file);
          disks.put(target, new NewDisk(file, Optional.empty()));
        }
        machine.define(moment.definition(), disks);
        isMade = true;
        return disks;
      } finally {
        if (!isMade) deleteNew(disks);
      }
    }

    /** Deletes the new files, leaving the VM as it was before. */
    private void deleteNew(Map<String, NewDisk> disks) throws IOException {
      Files.deleteIfExists(former);
      for (NewDisk disk : disks.values()) Files.deleteIfExists(disk.file());
    }

    /** Starts the VM immediately; data not yet copied is read from the archive (rule V9). */
    private Map<String, NewDisk> start(Moment moment)
        throws IOException, InterruptedException, RefusedException {
      Map<String, NewDisk> disks = new TreeMap<>();
      Set<String> exported = new TreeSet<>();
      boolean runs = false;
      try {
        for (String target : moment.disks()) {
          URI export = copies.get(target).export(client, moment.time(), files);
          exported.add(target);
          disks.put(target, NewDisk.onTop(machine.libvirt(), export, file(target, "qcow2")));
        }
        machine.define(moment.definition(), disks);
        start();
        runs = true;
      } finally {
        if (!runs) {
          deleteNew(disks);
          for (String target : exported) copies.get(target).close(client, files);
        }
      }
      say.accept(
          " %s is running while its data is copied in the background".formatted(machine.name()));
      for (String target : disks.keySet()) {
        machine.libvirt().pull(machine.name(), target);
        copies.get(target).close(client, files);
      }
      return disks;
    }

    private void start() throws IOException, RefusedException {
      try {
        machine.libvirt().start(machine.name());
      } catch (IOException e) {
        machine.undo();
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the restored VM did not start")
                .attempted("start %s directly from the archive".formatted(machine.name()))
                .found(e.getMessage())
                .next("omit --start to copy all data first"));
      }
    }
  }

  /**
   * The backups of one disk, or of the definition.
   *
   * @param points keyed by time
   */
  private record Copies(String volume, String archive, NavigableMap<Instant, Point> points) {

    URI export(GroupClient client, Instant time, String machine)
        throws RefusedException, IOException, InterruptedException {
      var which = new WhichPoint(points.get(time).gid(), null, null, null);
      return client
          .exports()
          .open(client.points().find(volume, which, archive), name(machine), false)
          .nbdUri()
          .filter(uri -> uri.startsWith("nbd+unix:"))
          .map(URI::create)
          .orElseThrow(() ->
              new RefusedException(
                  Refusal.of(RefusalCode.UNSUPPORTED, "the archive is not on this host")
                      .attempted(
                          "start a VM directly from the backup of %s on %s"
                              .formatted(volume, archive))
                      .next("omit --start to copy all data first")));
    }

    void close(GroupClient client, String machine)
        throws RefusedException, IOException, InterruptedException {
      client.exports().close(archive, volume, name(machine));
    }

    private String name(String machine) {
      return Names.shortened(machine + "-" + volume, Names.CHARACTERS_MAX);
    }
  }

  private Map<String, Copies> copies(Collection<ProtectionRecord> all, String uuid)
      throws RefusedException, IOException, InterruptedException {
    Map<String, Copies> copies = new TreeMap<>();
    for (ProtectionRecord record : all) {
      Optional<VmDisk> disk = VmDisk.at(record.device()).filter(value -> value.uuid().equals(uuid));
      if (disk.isEmpty()) continue;
      ArchivePoints archive = client.points().of(record.volume(), null);
      NavigableMap<Instant, Point> points = new TreeMap<>();
      for (Point point : archive.newest(Integer.MAX_VALUE, ListPoints.Only.ANY))
        points.put(point.time(), point);
      copies.put(disk.get().target(), new Copies(record.volume(), archive.archive(), points));
    }
    return copies;
  }

  /**
   * Finds the requested VM by UUID, by its name on this host, or else by the name in its backed-up
   * definition. A volume name alone does not identify a VM.
   */
  private String uuid(VolumeNames names)
      throws RefusedException, IOException, InterruptedException {
    Map<String, ProtectionRecord> definitions = names.definitions();
    if (definitions.containsKey(name)) return name;
    for (VirtualMachine machine : libvirt.machines())
      if (machine.name().equals(name) && definitions.containsKey(machine.uuid()))
        return machine.uuid();
    List<String> found = new ArrayList<>();
    for (String uuid : names.candidates(name))
      if (hadName(copies(List.of(definitions.get(uuid)), uuid).get(Definition.TARGET)))
        found.add(uuid);
    if (found.size() == 1) return found.getFirst();
    List<String> known =
        (found.isEmpty() ? definitions.keySet() : found)
            .stream()
                .map(uuid -> "%s (%s)".formatted(definitions.get(uuid).volume(), uuid))
                .toList();
    throw new RefusedException(
        (found.isEmpty()
                ? Refusal.of(
                    RefusalCode.NOT_FOUND,
                    "there is no backup of a virtual machine named '%s'".formatted(name))
                : Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "several virtual machines were backed up under the name '%s'".formatted(name)))
            .found(known.isEmpty() ? "no virtual machine has been added" : Names.some(known))
            .next(
                "specify the UUID instead of the name; 'backstay volume show' prints the UUID"
                    + " on the 'device' line"));
  }

  /** A VM may have been renamed between its oldest and its newest backup. */
  private boolean hadName(Copies definitions)
      throws RefusedException, IOException, InterruptedException {
    NavigableMap<Instant, Point> points = definitions.points();
    if (points.isEmpty()) return false;
    for (Instant time : new LinkedHashSet<>(List.of(points.lastKey(), points.firstKey())))
      if (VirtualMachine.parse(definition(definitions, time).xml()).name().equals(name))
        return true;
    return false;
  }

  /**
   * A backup moment of the whole VM.
   *
   * @param disks the backed-up disks that the VM had at that moment
   * @param newest time of the newest point, on any disk, within the {@code --at} limit
   */
  private record Moment(Instant time, Definition definition, Set<String> disks, Instant newest) {
    VirtualMachine machine() throws IOException {
      return VirtualMachine.parse(definition.xml());
    }
  }

  /**
   * The newest moment at which every disk has a point. The definition says which disks the VM had
   * at that moment. The definition's point may be older than the disks' points, because it is not
   * backed up again when one disk's backup is repeated.
   */
  private Moment moment(Map<String, Copies> copies)
      throws RefusedException, IOException, InterruptedException {
    Instant latest = request.at().orElse(Instant.MAX);
    Copies definitions = copies.get(Definition.TARGET);
    NavigableMap<Instant, Set<String>> moments = new TreeMap<>();
    copies.forEach((target, disk) -> {
      if (target.equals(Definition.TARGET)) return;
      for (Instant time : disk.points().headMap(latest, true).keySet())
        moments.computeIfAbsent(time, _ -> new TreeSet<>()).add(target);
    });
    Map<Instant, Definition> known = new HashMap<>();
    for (Map.Entry<Instant, Set<String>> moment : moments.descendingMap().entrySet()) {
      Instant time = definitions.points().floorKey(moment.getKey());
      if (time == null) break;
      if (!known.containsKey(time)) known.put(time, definition(definitions, time));
      Definition definition = known.get(time);
      Set<String> disks = new TreeSet<>(copies.keySet());
      disks.retainAll(
          VirtualMachine.parse(definition.xml()).disks().stream().map(Disk::target).toList());
      if (moment.getValue().containsAll(disks))
        return new Moment(moment.getKey(), definition, moment.getValue(), moments.lastKey());
    }
    throw new RefusedException(
        Refusal.of(
                RefusalCode.POINT_NOT_REACHABLE,
                "no moment%s has a restore point for every disk of %s"
                    .formatted(request.at().map(time -> " until " + time).orElse(""), name))
            .next(
                "to list the points: backstay point list %s; to restore individual disks: backstay restore"
                    .formatted(copies.values().iterator().next().volume())));
  }

  private Definition definition(Copies definitions, Instant time)
      throws RefusedException, IOException, InterruptedException {
    // Keep this file out of the disks' directory: anyone who can replace a definition can run any
    // program as root (rule U5).
    Path file = local.layout().restores().resolve(".%s.definition".formatted(definitions.volume()));
    Files.deleteIfExists(file); // left by a command that was killed
    restore(definitions, time, file);
    Definition definition = Definition.read(Files.readAllBytes(file));
    Files.delete(file);
    return definition;
  }

  private void restore(Copies from, Instant time, Path to)
      throws RefusedException, IOException, InterruptedException {
    long gid = from.points().get(time).gid();
    follower.follow(
        client
            .runs()
            .start(
                new Restore.Input(
                    from.volume(),
                    gid,
                    null,
                    null,
                    null,
                    group.place(to.toString()),
                    false,
                    null,
                    null,
                    null)));
  }
}
