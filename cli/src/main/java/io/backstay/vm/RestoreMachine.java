package io.backstay.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.command.CommandRunner;
import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.Point;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.point.ArchivePoints;
import io.backstay.terminal.LocalTime;
import io.backstay.terminal.Quantity;
import io.backstay.vm.Definition.NewDisk;
import io.backstay.vm.VirtualMachine.Disk;
import io.backstay.wire.CatalogView;
import io.backstay.wire.Command.CloseExport;
import io.backstay.wire.Command.ListPoints;
import io.backstay.wire.Command.OpenExport;
import io.backstay.wire.ExportFacts;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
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
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm restore}. */
@Command(
    name = "restore",
    description = {
      "Restore a virtual machine: all disks as they were at one moment, and its definition. "
          + "Default: the newest moment of which all disks have a point.",
      "With --as, it is a new machine beside the original. Its network links are down, so that it "
          + "does not disturb the original.",
      "With --in-place, the machine itself gets the restored disks. It must be off. The files of "
          + "its present disks stay as they are, and it keeps the disks that are not backed up."
    },
    footer = {
      "  backstay vm restore web --as web-test --start",
      "  backstay vm restore web --as web-test --at '2026-11-21 08:00' --to /srv/images",
      "  backstay vm restore web --in-place --at '2026-11-21 08:00'"
    })
final class RestoreMachine extends ShellCommand {
  private static final DateTimeFormatter FILE_TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss").withZone(ZoneOffset.UTC);

  private final CommandRunner commands;

  @Parameters(
      paramLabel = "VM",
      description = "Name or UUID of the virtual machine. It need not exist any more.")
  private String name;

  @ArgGroup(multiplicity = "1")
  private Which which;

  /** Exactly one of these options. */
  static final class Which {
    @Option(
        names = "--as",
        paramLabel = "NAME",
        description = "Make a new virtual machine of this name.")
    private String newName;

    @Option(
        names = "--in-place",
        description = "Give the restored disks to the machine itself, which must be off.")
    private boolean inPlace;
  }

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description = "The last moment before this time, such as '2026-11-21 08:00'.")
  private String at;

  @Option(
      names = "--to",
      paramLabel = "DIR",
      defaultValue = "/var/lib/libvirt/images",
      description = "Directory on this machine for the new disks. Default: ${DEFAULT-VALUE}.")
  private Path directory;

  @Option(
      names = "--start",
      description =
          "Start the machine at once. Its data are copied while it works, so the archive must "
              + "be on this host.")
  private boolean starts;

  RestoreMachine(Shell shell, CommandRunner commands) {
    this.commands = commands;
    in(shell);
  }

  /**
   * @param time of the moment
   * @param disks files, by target
   * @param former file with the definition that the machine had before
   * @param warnings for people: what was not restored
   */
  record Restored(
      String vm,
      Instant time,
      Map<String, String> disks,
      @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> former,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> warnings) {}

  @Override
  public Integer call() throws Exception {
    if (which.newName != null) Names.requireNew("VM", which.newName);
    Libvirt libvirt = VmCommands.libvirt(shell);
    Path to = directory.toAbsolutePath().normalize();
    GroupFile group = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      Collection<ProtectionRecord> all = servers.catalog().volumes().values();
      VolumeNames names = new VolumeNames(all);
      String uuid = uuid(libvirt, servers, names);
      if (which.inPlace) requireOwnHost(group, names.definitions().get(uuid), servers.catalog());
      Map<String, Copies> copies = copies(servers, all, uuid);
      Moment moment = moment(copies);
      RestoredMachine machine =
          which.inPlace
              ? RestoredMachine.original(
                  libvirt,
                  uuid,
                  Optional.of(name).filter(typed -> !typed.equals(uuid)),
                  moment.machine().name())
              : RestoredMachine.beside(libvirt, which.newName);
      // The disks of the original have other names than those that it has now.
      String files =
          which.inPlace
              ? "%s-%s"
                  .formatted(
                      VolumeNames.prefix(names.definitions().get(uuid)),
                      FILE_TIME.format(shell.time().now()))
              : machine.name();
      Restored restored = new Copying(machine, servers, copies, to, files).run(moment);
      for (String warning : restored.warnings())
        shell.output().say("warning: " + Quantity.times(warning));
      shell.output().object(restored, () -> text(restored));
      return 0;
    } catch (FailedStepException e) {
      return e.exit;
    }
  }

  /** On another host, the machine would exist twice, with the same UUID and MAC addresses. */
  private void requireOwnHost(GroupFile group, ProtectionRecord definition, CatalogView catalog)
      throws RefusedException {
    if (group.has(definition.storage())) return;
    String host =
        catalog.server(definition.storage()).map(ServerRecord::node).orElse("another host");
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "the virtual machine belongs to another host")
            .attempted("restore %s in place on %s".formatted(name, group.node()))
            .found("it is backed up on " + host)
            .next("run the command on %s, or make a copy here with --as NAME".formatted(host)));
  }

  private String text(Restored restored) {
    String next = starts ? "" : "%nnext: virsh start %s".formatted(restored.vm());
    if (!which.inPlace)
      return "%s: the virtual machine %s as of %s, with its network links down%s"
          .formatted(restored.vm(), name, Quantity.time(restored.time()), next);
    return "%s is as of %s, on new disks%s%s"
        .formatted(
            restored.vm(),
            Quantity.time(restored.time()),
            next,
            restored
                .former()
                .map(
                    "%nthe disks that were replaced are unchanged; to go back to them: virsh define %s"
                        ::formatted)
                .orElse(""));
  }

  /**
   * Brings the data of one moment to a machine.
   *
   * @param copies by target
   * @param to directory of the new disks
   * @param files how the names of the new files begin
   */
  private final class Copying {
    private final RestoredMachine machine;
    private final Servers servers;
    private final Map<String, Copies> copies;
    private final Path to;
    private final String files;

    /** With this definition, the original gets its former disks back. */
    private final Path former;

    Copying(
        RestoredMachine machine,
        Servers servers,
        Map<String, Copies> copies,
        Path to,
        String files) {
      this.machine = machine;
      this.servers = servers;
      this.copies = copies;
      this.to = to;
      this.files = files;
      this.former = to.resolve(files + "-former.xml");
    }

    Restored run(Moment moment)
        throws IOException, InterruptedException, RefusedException, FailedStepException {
      if (machine.former().isPresent()) keepFormer(machine.former().get());
      Map<String, NewDisk> disks = starts ? start(moment) : copy(moment);
      Map<String, String> paths = new TreeMap<>();
      disks.forEach((target, disk) -> paths.put(target, disk.file().toString()));
      return new Restored(
          machine.name(),
          moment.time(),
          paths,
          machine.former().map(_ -> former.toString()),
          warnings(moment));
    }

    /** Only its owner may read the file, because a definition can contain passwords. */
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
            "newer points exist, up to %s, but only of some disks"
                .formatted(moment.newest().truncatedTo(ChronoUnit.SECONDS)));
      for (Disk disk : moment.machine().disks()) {
        if (!moment.disks().contains(disk.target()))
          warnings.add(
              "%s is not backed up, so %s"
                  .formatted(
                      disk.target(),
                      machine.former().isPresent()
                          ? "it stays as it is now"
                          : "the restored machine does not have it"));
        else if (disk.isEncrypted())
          warnings.add("%s was encrypted, but the restored disk is not".formatted(disk.target()));
      }
      return warnings;
    }

    private Path file(String target, String format) {
      return to.resolve("%s-%s.%s".formatted(files, target, format));
    }

    private Map<String, NewDisk> copy(Moment moment)
        throws IOException, RefusedException, FailedStepException {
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

    /** The machine is as before. */
    private void deleteNew(Map<String, NewDisk> disks) throws IOException {
      Files.deleteIfExists(former);
      for (NewDisk disk : disks.values()) Files.deleteIfExists(disk.file());
    }

    /** The machine works at once: what it has not got yet is read from the archive (rule V9). */
    private Map<String, NewDisk> start(Moment moment)
        throws IOException, InterruptedException, RefusedException {
      Map<String, NewDisk> disks = new TreeMap<>();
      Set<String> exported = new TreeSet<>();
      boolean runs = false;
      try {
        for (String target : moment.disks()) {
          URI export = copies.get(target).export(servers, moment.time(), files);
          exported.add(target);
          disks.put(target, NewDisk.onTop(machine.libvirt(), export, file(target, "qcow2")));
        }
        machine.define(moment.definition(), disks);
        start();
        runs = true;
      } finally {
        if (!runs) {
          deleteNew(disks);
          for (String target : exported) copies.get(target).close(servers, files);
        }
      }
      shell.output().say("backstay: %s runs, and its data are copied".formatted(machine.name()));
      for (String target : disks.keySet()) {
        machine.libvirt().pull(machine.name(), target);
        copies.get(target).close(servers, files);
      }
      return disks;
    }

    private void start() throws IOException, RefusedException {
      try {
        machine.libvirt().start(machine.name());
      } catch (IOException e) {
        machine.undo();
        throw new RefusedException(
            Refusal.of(RefusalCode.OTHER, "the restored machine does not start")
                .attempted("start %s with the data at the archive".formatted(machine.name()))
                .found(e.getMessage())
                .next("leave out --start: then all data are copied first"));
      }
    }
  }

  /**
   * Of a disk, or of the definition.
   *
   * @param points by their times
   */
  private record Copies(String volume, String archive, NavigableMap<Instant, Point> points) {
    /** Shows a point to a machine of this host. */
    URI export(Servers servers, Instant time, String machine)
        throws RefusedException, IOException, InterruptedException {
      Reply reply =
          GroupConnection.accepted(
              servers.call(
                  archive, new OpenExport(volume, points.get(time).gid(), name(machine), false)));
      if (!(reply instanceof Reply.Exports(List<ExportFacts> exports)) || exports.size() != 1)
        throw new IOException("%s answered %s".formatted(archive, reply.words()));
      return exports
          .getFirst()
          .nbdUri()
          .filter(uri -> uri.startsWith("nbd+unix:"))
          .map(URI::create)
          .orElseThrow(() ->
              new RefusedException(
                  Refusal.of(RefusalCode.UNSUPPORTED, "the archive is not on this host")
                      .attempted(
                          "start a machine with the data of %s at %s".formatted(volume, archive))
                      .next("leave out --start: then all data are copied first")));
    }

    void close(Servers servers, String machine)
        throws RefusedException, IOException, InterruptedException {
      GroupConnection.accepted(servers.call(archive, new CloseExport(volume, name(machine))));
    }

    private String name(String machine) {
      return Names.shortened(machine + "-" + volume, Names.CHARACTERS_MAX);
    }
  }

  /** By target. */
  private static Map<String, Copies> copies(
      Servers servers, Collection<ProtectionRecord> all, String uuid)
      throws RefusedException, IOException, InterruptedException {
    Map<String, Copies> copies = new TreeMap<>();
    for (ProtectionRecord record : all) {
      Optional<VmDisk> disk = VmDisk.at(record.device()).filter(its -> its.uuid().equals(uuid));
      if (disk.isEmpty()) continue;
      ArchivePoints archive = ArchivePoints.of(servers, record, null);
      NavigableMap<Instant, Point> points = new TreeMap<>();
      for (Point point : archive.newest(Integer.MAX_VALUE, ListPoints.Only.ANY))
        points.put(point.time(), point);
      copies.put(disk.get().target(), new Copies(record.volume(), archive.archive(), points));
    }
    return copies;
  }

  /**
   * Finds the machine that the operator means: by its UUID, by the name that it has on this host,
   * or else by the name in its backed-up definition. A volume's name alone proves nothing.
   */
  private String uuid(Libvirt libvirt, Servers servers, VolumeNames names)
      throws RefusedException, IOException, InterruptedException, FailedStepException {
    Map<String, ProtectionRecord> definitions = names.definitions();
    if (definitions.containsKey(name)) return name;
    for (VirtualMachine machine : libvirt.machines())
      if (machine.name().equals(name) && definitions.containsKey(machine.uuid()))
        return machine.uuid();
    List<String> found = new ArrayList<>();
    for (String uuid : names.candidates(name))
      if (hadName(copies(servers, List.of(definitions.get(uuid)), uuid).get(Definition.TARGET)))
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
                    RefusalCode.NOT_FOUND, "no virtual machine '%s' is backed up".formatted(name))
                : Refusal.of(
                    RefusalCode.BAD_INPUT,
                    "several virtual machines were backed up as '%s'".formatted(name)))
            .found(known.isEmpty() ? "no virtual machine has been added" : Names.some(known))
            .next(
                "give the UUID instead of the name; 'backstay volume show' has it in the device"));
  }

  /** A machine may have been renamed between its oldest and its newest backup. */
  private boolean hadName(Copies definitions) throws IOException, FailedStepException {
    NavigableMap<Instant, Point> points = definitions.points();
    if (points.isEmpty()) return false;
    for (Instant time : new LinkedHashSet<>(List.of(points.lastKey(), points.firstKey())))
      if (VirtualMachine.parse(definition(definitions, time).xml()).name().equals(name))
        return true;
    return false;
  }

  /**
   * A moment of the whole machine.
   *
   * @param disks those that it had then, and that are backed up
   * @param newest time of the newest point of any disk that {@code --at} allows
   */
  private record Moment(Instant time, Definition definition, Set<String> disks, Instant newest) {
    VirtualMachine machine() throws IOException {
      return VirtualMachine.parse(definition.xml());
    }
  }

  /**
   * The newest moment of which all disks have a point. Which disks the machine had then is in its
   * definition. That may be older: it is not read again if only the backup of a disk was repeated.
   */
  private Moment moment(Map<String, Copies> copies)
      throws RefusedException, IOException, FailedStepException {
    Instant latest =
        at == null ? Instant.MAX : LocalTime.ofThisMachine().read(at, shell.time().now());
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
                "there is no moment%s of which all disks of %s have a point"
                    .formatted(at == null ? "" : " until " + at, name))
            .next(
                "see: backstay point list %s; single disks: backstay restore"
                    .formatted(copies.values().iterator().next().volume())));
  }

  private Definition definition(Copies definitions, Instant time)
      throws IOException, FailedStepException {
    // Not beside the disks: who can exchange a definition can run any program as root (rule U5).
    Path file = shell.layout().restores().resolve(".%s.definition".formatted(definitions.volume()));
    Files.deleteIfExists(file); // left by a command that was killed
    restore(definitions, time, file);
    Definition definition = Definition.read(Files.readAllBytes(file));
    Files.delete(file);
    return definition;
  }

  private void restore(Copies from, Instant time, Path to) throws FailedStepException {
    int exit =
        commands.run(
            shell.forStep(),
            "restore",
            from.volume(),
            "--gid",
            Long.toString(from.points().get(time).gid()),
            "--to",
            to.toString());
    if (exit != 0) throw new FailedStepException(exit);
  }

  /** A command failed, and has said why. */
  private static final class FailedStepException extends Exception {
    private static final long serialVersionUID = 1L;

    private final int exit;

    FailedStepException(int exit) {
      this.exit = exit;
    }
  }
}
