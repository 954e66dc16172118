package io.backstay.cli.vm;

import io.backstay.cli.command.RetentionText;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.device.Tools;
import io.backstay.host.vm.Libvirt;
import io.backstay.host.vm.MachineAddition;
import io.backstay.host.vm.Machines;
import io.backstay.model.RefusedException;
import io.backstay.workflow.Span;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm list | add | restore}. */
@Command(
    name = "vm",
    description = "Back up the disks of running virtual machines (QEMU with libvirt).",
    footer = {
      "  backstay vm list",
      "  backstay vm add web --schedule 1h",
      "  backstay vm restore web --as web-test"
    })
public final class VmCommands {

  private VmCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new VmCommands())
        .addSubcommand(new ListMachines().in(shell))
        .addSubcommand(new Add().in(shell))
        .addSubcommand(new RestoreMachineCommand().in(shell));
  }

  static Libvirt libvirt(Shell shell) throws RefusedException {
    Tools tools = new Tools(shell.path());
    tools.require(Libvirt.PACKAGE, Libvirt.PROGRAM);
    return new Libvirt(tools);
  }

  @Command(
      name = "list",
      description =
          "List this host's virtual machines, their disks, and each disk's newest restorable"
              + " point.",
      footer = "  backstay vm list -o json")
  static final class ListMachines extends ShellCommand {

    @Override
    public Integer call() throws Exception {
      List<Machines.Listed> machines = Machines.list(libvirt(shell), shell.client());
      shell.output().list(machines, () -> text(machines));
      return 0;
    }

    private static String text(List<Machines.Listed> machines) {
      if (machines.isEmpty()) return Machines.NONE;
      Table table = new Table("vm", "state", "disk", "size", "volume", "newest restorable");
      for (Machines.Listed machine : machines) {
        for (Machines.ListedDisk disk : machine.disks())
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
          "Add each disk of a local virtual machine as a volume named after the VM: web-vda,"
              + " web-vdb. The VM's definition also becomes a small volume: web-definition. No data"
              + " is read unless you specify --schedule. Disks that are already volumes are left"
              + " unchanged.",
      footer = {
        "  backstay vm add web --schedule 1h",
        "  backstay vm add web --disk vda --archive a0,a1"
      })
  static final class Add extends ShellCommand {

    @Parameters(
        paramLabel = "VM",
        description = "Name of the virtual machine, as shown by 'vm list'.")
    private String name;

    @Option(
        names = "--disk",
        split = ",",
        paramLabel = "TARGET",
        description = "Only these disks, such as vda,vdb. Default: all writable disks.")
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
            "Back up all disks now, and again at this interval: 1h, 1d. Adds a policy named"
                + " after the VM.")
    private String interval;

    @Override
    public Integer call() throws Exception {
      var addition =
          new MachineAddition(
              libvirt(shell),
              name,
              targets,
              storage,
              archives,
              Optional.ofNullable(interval).map(Span::parse));
      MachineAddition.Added added =
          addition.run(shell.client(), new RunPrinter(shell), shell.output()::say);
      String next =
          interval == null
              ? "next: backstay backup full " + String.join(",", added.volumes())
              : "backed up every " + interval;
      print(
          added, _ -> "%s: %s; %s".formatted(added.vm(), String.join(", ", added.volumes()), next));
      RetentionText.tell(shell, added.volumes());
      return 0;
    }
  }
}
