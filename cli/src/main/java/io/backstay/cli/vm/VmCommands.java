package io.backstay.cli.vm;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.ContinuousBackupStatus;
import io.backstay.client.vm.VmClient;
import io.backstay.model.VmInfo;
import io.backstay.policy.Plan;
import io.backstay.workflow.core.DurationParser;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm list | add | remove | pause | resume | restore}. */
@Command(
    name = "vm",
    description = "Back up and restore virtual machines (QEMU with libvirt) on any host.",
    footer = {
      "  backstay vm list",
      "  backstay vm add web --continuous",
      "  backstay vm restore web --as web-test"
    })
public final class VmCommands {

  private VmCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new VmCommands())
        .addSubcommand(new ListVms().bindContext(cliContext))
        .addSubcommand(new AddVmCommand().bindContext(cliContext))
        .addSubcommand(new ExcludeFromBackup().bindContext(cliContext))
        .addSubcommand(new PauseBackups().bindContext(cliContext))
        .addSubcommand(new ResumeBackups().bindContext(cliContext))
        .addSubcommand(new RestoreVmCommand().bindContext(cliContext));
  }

  /** Selects one VM, or all. */
  static final class SelectionOptions {
    @Parameters(
        arity = "0..1",
        paramLabel = "VM",
        description = "Name or UUID of the virtual machine, as shown by 'vm list'.")
    private String name;

    @Option(
        names = "--all",
        description = "Instead of one VM: the setting for all VMs, including those defined later.")
    private boolean all;

    @Option(
        names = "--host",
        paramLabel = "HOST",
        description = "Only on this host, or with this storage server. Default: all hosts.")
    private String host;

    /** Empty for all. */
    Optional<String> vm() {
      if (all == (name != null))
        throw new IllegalArgumentException("specify either a virtual machine or --all");
      return Optional.ofNullable(name);
    }

    Optional<String> hostFilter() {
      return Optional.ofNullable(host);
    }
  }

  @Command(
      name = "list",
      description =
          "List the virtual machines of all hosts, their disks, and each disk's newest restorable point. VMs that exist only as backups are listed too.",
      footer = {"  backstay vm list", "  backstay vm list --host h2 -o json"})
  static final class ListVms extends CliCommand {

    @Option(names = "--host", paramLabel = "HOST", description = "Only the VMs of this host.")
    private String host;

    @Override
    public Integer call() throws Exception {
      return print(
          cliContext.client().vms().list(Optional.ofNullable(host)),
          ListVms::text,
          "list the virtual machines");
    }

    private static String text(List<VmClient.VmSummary> vms) {
      if (vms.isEmpty()) return VmClient.NONE;
      Table table = new Table("vm", "host", "state", "disk", "size", "volume", "newest restorable");
      List<String> notes = new ArrayList<>();
      for (VmClient.VmSummary vm : vms) {
        String state = vm.state().name().toLowerCase(Locale.ROOT);
        if (vm.disks().isEmpty()) table.addRow(vm.name(), vm.host(), state, null, null, null, null);
        for (VmClient.DiskSummary disk : vm.disks()) {
          table.addRow(
              vm.name(),
              vm.host(),
              state,
              disk.target(),
              disk.sizeBytes().map(UnitFormat::bytes).orElse(null),
              disk.excluded() ? "(excluded)" : disk.volume().orElse(null),
              disk.newestRestorable().map(point -> UnitFormat.time(point.time())).orElse(null));
          if (!disk.excluded()) disk.problem().ifPresent(problem -> notes.add("! " + problem));
        }
        for (VmInfo.OmittedDevice omittedDevice : vm.omissions())
          notes.add(
              "! %s of %s: %s"
                  .formatted(omittedDevice.part(), vm.name(), omittedDevice.description()));
        vm.continuous().ifPresent(capture -> notes.add(text(vm, capture)));
        vm.drill()
            .ifPresent(drill ->
                notes.add(
                    "last drill of %s, %s: %s"
                        .formatted(vm.name(), UnitFormat.time(drill.time()), text(drill))));
      }
      notes.addFirst(table.toString());
      return String.join("\n", notes);
    }

    private static String text(VmClient.VmSummary vm, ContinuousBackupStatus capture) {
      String state =
          capture
              .status()
              .map(status ->
                  status
                      .reason()
                      .map(reason ->
                          (status.state().expectsPoints() ? "waiting: " : "inactive: ") + reason)
                      .orElse("every %d s".formatted(capture.intervalSeconds())))
              .orElse("unknown");
      return "continuous backup of %s: %s; %s"
          .formatted(
              vm.name(),
              state,
              vm.ageSeconds()
                  .map(age ->
                      "restorable up to %s ago"
                          .formatted(Plan.formatDuration(Duration.ofSeconds(age))))
                  .orElse("its age is unknown"));
    }

    private static String text(VmInfo.BootRehearsalResult drill) {
      return switch (drill.outcome()) {
            case BOOTED -> "booted in " + UnitFormat.seconds(drill.seconds());
            case UNCONFIRMED -> "started, not confirmed";
            case FAILED -> "did not boot";
          }
          + drill.screenshot().map("; see %s"::formatted).orElse("");
    }
  }

  @Command(
      name = "remove",
      description =
          "Stop backing up a virtual machine, and stop reporting it. Its points are kept; 'vm add' resumes the backups. With --all, VMs that are defined later are no longer added automatically.",
      footer = {"  backstay vm remove scratch-vm", "  backstay vm remove --all --host h2"})
  static final class ExcludeFromBackup extends CliCommand {

    @Mixin private SelectionOptions selectionOptions;

    @Override
    public Integer call() throws Exception {
      print(
          cliContext
              .client()
              .vms()
              .excludeFromBackup(selectionOptions.vm(), selectionOptions.hostFilter()),
          done ->
              done.vm()
                  .map("%s is no longer backed up on %%s; its points are kept"::formatted)
                  .orElse("new virtual machines on %s are no longer added automatically")
                  .replace("%s", String.join(", ", done.hosts())));
      return 0;
    }
  }

  /** What {@code vm pause} and {@code vm resume} share. */
  abstract static class PauseCommand extends CliCommand {
    @Parameters(paramLabel = "VM", description = "Name or UUID of the virtual machine.")
    private String name;

    @Option(
        names = "--host",
        paramLabel = "HOST",
        description = "The VM's host, if several hosts have a VM with this name.")
    private String host;

    Integer pauseFor(Duration duration) throws Exception {
      print(
          cliContext.client().vms().pauseBackups(name, Optional.ofNullable(host), duration),
          done ->
              done.vm()
                  + done.until()
                      .map(until -> ": backups are paused until " + UnitFormat.time(until))
                      .orElse(": backups are no longer paused"));
      return 0;
    }
  }

  @Command(
      name = "pause",
      description =
          "Pause the backups of a virtual machine, so that they cannot collide with a migration, snapshot or resize. The guest keeps running. A backup in progress is aborted, and starts over after the pause.",
      footer = "  backstay vm pause web --for 10m")
  static final class PauseBackups extends PauseCommand {
    @Option(
        names = "--for",
        paramLabel = "TIME",
        description = "When the backups resume automatically. Default: 10m.")
    private String duration = "10m";

    @Override
    public Integer call() throws Exception {
      return pauseFor(DurationParser.parse(duration));
    }
  }

  @Command(
      name = "resume",
      description = "Resume the backups of a virtual machine before its pause ends.",
      footer = "  backstay vm resume web")
  static final class ResumeBackups extends PauseCommand {
    @Override
    public Integer call() throws Exception {
      return pauseFor(Duration.ZERO);
    }
  }
}
