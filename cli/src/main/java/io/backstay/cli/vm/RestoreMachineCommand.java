package io.backstay.cli.vm;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.LocalTime;
import io.backstay.cli.terminal.Quantity;
import io.backstay.host.vm.MachineRestore;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm restore}. */
@Command(
    name = "restore",
    description = {
      "Restore a virtual machine's definition and all its disks to the same moment in time."
          + " Default: the newest moment at which all disks have a point.",
      "With --as, a new VM is created alongside the original. Its network links are down so"
          + " that it does not disturb the original.",
      "With --in-place, the restored disks are attached to the VM itself, which must be shut"
          + " down. The current disk files are left unchanged, and the VM keeps any disks that are"
          + " not backed up."
    },
    footer = {
      "  backstay vm restore web --as web-test --start",
      "  backstay vm restore web --as web-test --at '2026-11-21 08:00' --to /srv/images",
      "  backstay vm restore web --in-place --at '2026-11-21 08:00'"
    })
final class RestoreMachineCommand extends ShellCommand {

  @Parameters(
      paramLabel = "VM",
      description =
          "Name or UUID of the virtual machine. You can also restore a VM that no longer exists.")
  private String name;

  @ArgGroup(multiplicity = "1")
  private Which which;

  /** Exactly one of these options is required. */
  static final class Which {
    @Option(
        names = "--as",
        paramLabel = "NAME",
        description = "Create a new virtual machine with this name.")
    private String newName;

    @Option(
        names = "--in-place",
        description = "Attach the restored disks to the VM itself, which must be shut down.")
    private boolean inPlace;
  }

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description =
          "Restore to the latest backup before this time, such as '2026-11-21" + " 08:00'.")
  private String at;

  @Option(
      names = "--to",
      paramLabel = "DIR",
      defaultValue = "/var/lib/libvirt/images",
      description = "Directory on this host for the new disks. Default: ${DEFAULT-VALUE}.")
  private Path directory;

  @Option(
      names = "--start",
      description =
          "Start the VM immediately. Its data is copied while it runs, so the archive must be"
              + " on this host.")
  private boolean starts;

  @Override
  public Integer call() throws Exception {
    var request =
        new MachineRestore.Request(
            name,
            Optional.ofNullable(which.newName),
            Optional.ofNullable(at)
                .map(text -> LocalTime.ofThisMachine().read(text, shell.time().now())),
            directory.toAbsolutePath().normalize(),
            starts);
    MachineRestore.Restored restored =
        new MachineRestore(
                shell.localGroup(), VmCommands.libvirt(shell), request, new RunPrinter(shell))
            .run(shell::note);
    for (String warning : restored.warnings())
      shell.output().say("warning: " + Quantity.times(warning));
    print(restored, this::text);
    return 0;
  }

  private String text(MachineRestore.Restored restored) {
    String next = starts ? "" : "%nnext: virsh start %s".formatted(restored.vm());
    if (!which.inPlace)
      return "%s: a copy of the virtual machine %s as of %s, with its network links down%s"
          .formatted(restored.vm(), name, Quantity.time(restored.time()), next);
    return "%s was restored to %s, on new disks%s%s"
        .formatted(
            restored.vm(),
            Quantity.time(restored.time()),
            next,
            restored
                .former()
                .map(
                    "%nthe replaced disks are unchanged; to switch back to them: virsh define %s"
                        ::formatted)
                .orElse(""));
  }
}
