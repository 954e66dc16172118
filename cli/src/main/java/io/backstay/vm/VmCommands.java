package io.backstay.vm;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.backstay.command.CommandRunner;
import io.backstay.command.GroupConnection;
import io.backstay.command.RetentionSurvey;
import io.backstay.command.RunStarter;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.command.Tools;
import io.backstay.group.GroupFile;
import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.VolumeKind;
import io.backstay.seam.CannotFreezeException;
import io.backstay.seam.UnusablePathException;
import io.backstay.status.StatusReport;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Table;
import io.backstay.vm.VirtualMachine.Disk;
import io.backstay.worker.CatalogSchedules;
import io.backstay.workflow.AddVolume;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm list | add | restore}. */
@Command(
    name = "vm",
    description = "Back up the disks of virtual machines while they run (QEMU with libvirt).",
    footer = {
      "  backstay vm list",
      "  backstay vm add web --schedule 1h",
      "  backstay vm restore web --as web-test"
    })
public final class VmCommands {
  /** An ordinary user sees only his own virtual machines. */
  private static final String NONE =
      "libvirt has no virtual machines of this user; for those of the whole host, run the group as"
          + " root";

  private VmCommands() {}

  /**
   * @param commands runs a command line
   */
  public static CommandLine of(Shell shell, CommandRunner commands) {
    return new CommandLine(new VmCommands())
        .addSubcommand(new ListMachines().in(shell))
        .addSubcommand(new Add(shell, commands))
        .addSubcommand(new RestoreMachine(shell, commands));
  }

  static Libvirt libvirt(Shell shell) throws RefusedException {
    Tools tools = new Tools(shell.path());
    tools.require(Libvirt.PACKAGE, Libvirt.PROGRAM);
    return new Libvirt(tools);
  }

  @Command(
      name = "list",
      description =
          "List the virtual machines of this host with their disks, and the newest restorable point"
              + " of each disk.",
      footer = "  backstay vm list -o json")
  static final class ListMachines extends ShellCommand {
    /**
     * @param volume by which the disk is backed up
     * @param newestRestorable of that volume
     * @param problem why libvirt cannot open the disk; then its size is 0
     */
    record ListedDisk(
        String target,
        long sizeBytes,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> source,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> volume,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<StatusReport.Newest> newestRestorable,
        @JsonInclude(JsonInclude.Include.NON_ABSENT) Optional<String> problem) {}

    record Listed(String name, String uuid, boolean running, List<ListedDisk> disks) {}

    @Override
    public Integer call() throws Exception {
      Libvirt libvirt = libvirt(shell);
      GroupFile group = shell.group();
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        Map<String, StatusReport.Volume> volumes = new TreeMap<>();
        for (StatusReport.Volume volume : connection.survey(group).volumes())
          volumes.put(volume.device(), volume);
        List<Listed> machines = new ArrayList<>();
        for (VirtualMachine machine : libvirt.machines())
          machines.add(listed(libvirt, machine, volumes));
        shell.output().list(machines, () -> text(machines));
        return 0;
      }
    }

    private static Listed listed(
        Libvirt libvirt, VirtualMachine machine, Map<String, StatusReport.Volume> volumes)
        throws IOException {
      List<ListedDisk> disks = new ArrayList<>();
      for (Disk disk : machine.disks()) {
        VmDisk identity = new VmDisk(machine.uuid(), disk.target());
        Optional<StatusReport.Volume> volume = Optional.ofNullable(volumes.get(identity.path()));
        long size = 0;
        Optional<String> problem = Optional.empty();
        try {
          size = libvirt.size(identity).orElse(0L);
        } catch (UnusablePathException e) {
          problem = Optional.of(e.getMessage());
        }
        disks.add(
            new ListedDisk(
                disk.target(),
                size,
                disk.source(),
                volume.map(StatusReport.Volume::name),
                volume.flatMap(StatusReport.Volume::newestRestorable),
                problem));
      }
      return new Listed(machine.name(), machine.uuid(), machine.isRunning(), disks);
    }

    private static String text(List<Listed> machines) {
      if (machines.isEmpty()) return NONE;
      Table table = new Table("vm", "state", "disk", "size", "volume", "newest restorable");
      for (Listed machine : machines) {
        for (ListedDisk disk : machine.disks())
          table.row(
              machine.name(),
              machine.running() ? "running" : "off",
              disk.target(),
              disk.problem().isPresent() ? null : Quantity.bytes(disk.sizeBytes()),
              disk.volume().orElse(null),
              disk.newestRestorable().map(point -> Quantity.time(point.time())).orElse(null));
      }
      return table
          + machines.stream()
              .flatMap(machine -> machine.disks().stream())
              .flatMap(disk -> disk.problem().stream())
              .map("%n! %s"::formatted)
              .collect(Collectors.joining());
    }
  }

  @Command(
      name = "add",
      description =
          "Add the disks of a virtual machine of this host as volumes, which are called after it:"
              + " web-vda, web-vdb. Its definition becomes a small volume, too: web-definition. No"
              + " data is read without --schedule. Disks that are volumes already stay as they are.",
      footer = {
        "  backstay vm add web --schedule 1h",
        "  backstay vm add web --disk vda --archive a0,a1"
      })
  static final class Add extends ShellCommand {
    private final CommandRunner commands;

    @Parameters(paramLabel = "VM", description = "Name of the virtual machine, as in 'vm list'.")
    private String name;

    @Option(
        names = "--disk",
        split = ",",
        paramLabel = "TARGET",
        description = "Only these disks, such as vda,vdb. Default: all that the machine can write.")
    private List<String> targets;

    @Option(
        names = "--on",
        paramLabel = "SERVER",
        description = "Storage server on this host. Default: the first one.")
    private String storage;

    @Option(
        names = "--archive",
        split = ",",
        paramLabel = "SERVER",
        description =
            "Archives that store the disks; the first one is the primary. Default: Backstay "
                + "chooses one.")
    private List<String> archives;

    @Option(
        names = "--schedule",
        paramLabel = "TIME",
        description =
            "Back up all disks now, and again at this interval: 1h, 1d. Adds a policy with the name "
                + "of the machine.")
    private String interval;

    Add(Shell shell, CommandRunner commands) {
      this.commands = commands;
      in(shell);
    }

    /**
     * @param warnings for people: how the backup differs from what one might expect
     */
    record Added(
        String vm,
        List<String> volumes,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) List<String> warnings) {}

    @Override
    public Integer call() throws Exception {
      VirtualMachine machine = machine();
      GroupFile group = shell.group();
      List<String> warnings = examine(machine);
      String policy;
      List<String> volumes = new ArrayList<>();
      List<String> uncovered;
      try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
        VolumeNames names = new VolumeNames(connection.servers(group).catalog().volumes().values());
        policy = names.prefix(machine);
        Map<String, String> known = new TreeMap<>();
        for (ProtectionRecord record : names.all()) known.put(record.device(), record.volume());
        RunStarter starter = new RunStarter(shell.forStep(), connection, group);
        // Disks that were added earlier come first: the others get their archives and moments.
        Set<String> wanted =
            new LinkedHashSet<>(
                new VmDisk(machine.uuid(), Definition.TARGET).targetsIn(known.keySet()));
        wanted.addAll(wanted(machine));
        wanted.add(Definition.TARGET);
        for (String target : wanted) {
          String path = new VmDisk(machine.uuid(), target).path();
          String volume = known.getOrDefault(path, VolumeNames.volume(policy, target));
          if (!known.containsKey(path)) {
            int exit = starter.run(input(volume, path), RunStarter.Stay.FOLLOW, _ -> "");
            if (exit != 0) return exit;
          }
          // All disks at the same archives, which keep or remove their points together.
          if (archives == null)
            archives = connection.servers(group).catalog().volumes().get(volume).archives();
          volumes.add(volume);
        }
        uncovered = uncovered(new CatalogSchedules(connection.servers(group)), policy, volumes);
      }
      // Not "web-*", which also matches the disks of a machine "web-2".
      String all = String.join(",", volumes);
      if (!uncovered.isEmpty())
        shell
            .output()
            .say(
                "policy %s does not back up %s. Remove it, and add it again with: --volumes %s"
                    .formatted(policy, String.join(", ", uncovered), all));
      for (String warning : warnings) shell.output().say("warning: " + warning);
      int exit = interval == null ? 0 : backUp(policy, all);
      if (exit != 0) return exit;
      shell
          .output()
          .object(
              new Added(machine.name(), volumes, warnings),
              () ->
                  "%s: %s; %s"
                      .formatted(
                          machine.name(),
                          String.join(", ", volumes),
                          interval == null
                              ? "next: backstay backup full " + all
                              : "backed up every " + interval));
      RetentionSurvey.tell(shell, volumes);
      return 0;
    }

    /**
     * Checks the disks before the first one is added, and returns warnings.
     *
     * @throws RefusedException if a disk cannot be backed up now
     */
    private List<String> examine(VirtualMachine machine) throws RefusedException, IOException {
      Libvirt libvirt = libvirt(shell);
      List<String> warnings = new ArrayList<>();
      try {
        RunningDisks.requireSafe(libvirt, machine, wanted(machine));
      } catch (CannotFreezeException e) {
        throw unreadable(e, e.next());
      }
      for (String target : wanted(machine)) {
        Disk disk = machine.disk(target).orElseThrow();
        if (disk.isEncrypted())
          warnings.add(
              "%s is encrypted, but its backups and restored disks are not: they contain what the guest sees"
                  .formatted(target));
        try {
          StoppedDisks.examine(libvirt, machine, disk);
        } catch (CannotFreezeException e) {
          if (!machine.isRunning()) throw unreadable(e, e.next());
          warnings.add("backups will fail while the VM is off. " + e.getMessage());
        } catch (UnusablePathException e) {
          throw unreadable(e, "repair the disk, or name the other disks with --disk");
        }
        requireUsable(libvirt, new VmDisk(machine.uuid(), target));
      }
      return warnings;
    }

    private void requireUsable(Libvirt libvirt, VmDisk disk) throws RefusedException, IOException {
      try {
        long size = libvirt.size(disk).orElse(0L);
        if (size % 512 != 0)
          throw unreadable(
              new IOException(
                  "%s has %d bytes, which is not a multiple of 512".formatted(disk.target(), size)),
              "extend its file with 'truncate -s %512 FILE', or name the other disks with --disk");
      } catch (UnusablePathException e) {
        throw unreadable(e, "repair the disk, or name the other disks with --disk");
      }
    }

    private RefusedException unreadable(IOException cause, String next) {
      return new RefusedException(
          Refusal.of(RefusalCode.UNSUPPORTED, "a disk cannot be backed up")
              .attempted("add the virtual machine " + name)
              .found(cause.getMessage())
              .next(next));
    }

    /** Volumes that this policy leaves out, for example a new disk; none if it does not exist. */
    private static List<String> uncovered(
        CatalogSchedules schedules, String policy, List<String> volumes)
        throws RefusedException, IOException, InterruptedException {
      return schedules.all().stream()
          .filter(one -> one.policy().equals(Optional.of(policy)))
          .map(one -> Names.matching(one.volumes()).asMatchPredicate())
          .flatMap(covers -> volumes.stream().filter(covers.negate()))
          .distinct()
          .toList();
    }

    /** Now and later. */
    private int backUp(String policy, String all) {
      int exit =
          commands.run(
              shell.forStep(), "policy", "add", policy, "--volumes", all, "--every", interval);
      return exit == 0 ? commands.run(shell.forStep(), "backup", "full", all) : exit;
    }

    private VirtualMachine machine() throws RefusedException, IOException {
      List<VirtualMachine> machines = libvirt(shell).machines();
      return machines.stream()
          .filter(one -> one.name().equals(name) || one.uuid().equals(name))
          .findFirst()
          .orElseThrow(() ->
              new RefusedException(
                  Refusal.of(
                          RefusalCode.NOT_FOUND,
                          "there is no virtual machine '%s' on this host".formatted(name))
                      .found(
                          machines.isEmpty()
                              ? NONE
                              : String.join(
                                  ", ", machines.stream().map(VirtualMachine::name).toList()))
                      .next("see: backstay vm list")));
    }

    private List<String> wanted(VirtualMachine machine) {
      List<String> all = machine.disks().stream().map(Disk::target).toList();
      if (targets == null) return all;
      for (String target : targets)
        if (!all.contains(target))
          throw new IllegalArgumentException(
              "%s has no disk %s that it can write; it has %s"
                  .formatted(machine.name(), target, String.join(", ", all)));
      return targets;
    }

    private AddVolume.Input input(String volume, String path) {
      return new AddVolume.Input(
          volume,
          VolumeKind.PLAIN,
          path,
          storage,
          null,
          null,
          null,
          null,
          null,
          null,
          archives,
          null,
          null,
          null,
          null,
          null,
          null,
          null,
          null);
    }
  }
}
