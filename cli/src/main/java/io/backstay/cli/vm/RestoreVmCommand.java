package io.backstay.cli.vm;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.terminal.LocalTimeFormat;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.vm.VmRestoreOptions;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.VmRestorePreview;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code vm restore}. */
@Command(
    name = "restore",
    description = {
      "Restore a virtual machine's definition and all its disks to the same moment. Default: the newest moment at which all disks have a point. If the command is interrupted, the restore continues; repeat the command to follow it.",
      "With --as, a new VM is created. Its network links are down so that it does not disturb the original.",
      "With --in-place, the restored disks are attached to the VM itself, which must be shut down. The current disk files are left unchanged, and the VM keeps any disks that are not backed up.",
      "With --host alone, the VM moves to that host and is backed up from there. Its own host must confirm that it is off, or be named with --lost; otherwise, you get a copy."
    },
    footer = {
      "  backstay vm restore web --as web-test --start",
      "  backstay vm restore web --in-place --at '2026-11-21 08:00'",
      "  backstay vm restore db --in-place --device vdb=/dev/vg/db-new",
      "  backstay vm restore web --host h2 --lost h1 --start"
    })
final class RestoreVmCommand extends CliCommand {

  @Parameters(
      paramLabel = "VM",
      description =
          "Name or UUID of the virtual machine. You can also restore a VM that no longer exists.")
  private String name;

  @Option(
      names = "--as",
      paramLabel = "NAME",
      description = "Create a new virtual machine with this name.")
  private String newName;

  @Option(
      names = "--in-place",
      description = "Attach the restored disks to the VM itself, which must be shut down.")
  private boolean inPlace;

  @Option(
      names = "--host",
      paramLabel = "HOST",
      description = "The host that gets the VM. Default: the VM's own host.")
  private String host;

  @Option(
      names = "--lost",
      paramLabel = "HOST",
      description = "The VM's own host. You confirm that it is switched off or destroyed.")
  private String lost;

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description = "Restore the last backup up to this time, such as '2026-11-21 08:00'.")
  private String at;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description = "Read from this archive. Default: any that has the moment.")
  private String archive;

  @Option(
      names = "--to",
      paramLabel = "DIR",
      description =
          "Directory for the new disks, on the host that gets the VM. Default: that of its present disks, or /var/lib/libvirt/images.")
  private Path directory;

  @Option(
      names = "--without",
      split = ",",
      paramLabel = "TARGET",
      description = "Do not restore these disks, such as vdb.")
  private List<String> without = List.of();

  @Option(
      names = "--format",
      paramLabel = "FORMAT",
      description =
          "Format of the new disk files: raw or qcow2. Default: qcow2 if the disk had that format, otherwise raw. A qcow2 file is converted from a raw copy, which takes longer and needs temporary space.")
  private String format;

  @Option(
      names = "--device",
      paramLabel = "TARGET=PATH",
      description =
          "Restore a disk to an empty block device instead of a file, such as vdb=/dev/vg/data. Repeat it for other disks.")
  private Map<String, String> devices = new TreeMap<>();

  @Option(
      names = "--start",
      description = "Start the VM immediately. Its data is copied while it runs.")
  private boolean starts;

  @Mixin private DryRunOption dryRun;

  @Option(
      names = "--yes",
      description = "Approve host devices, paths and QEMU arguments, or a copy, without asking.")
  private boolean yes;

  @Mixin private DetachOption detach;

  @Override
  public Integer call() throws Exception {
    var request =
        new VmRestoreOptions(
            name,
            Optional.ofNullable(newName),
            inPlace,
            Optional.ofNullable(host),
            Optional.ofNullable(lost),
            Optional.ofNullable(at)
                .map(text -> LocalTimeFormat.systemDefault().parse(text, cliContext.env().now())),
            Optional.ofNullable(archive),
            Optional.ofNullable(directory)
                .map(path -> path.toAbsolutePath().normalize().toString()),
            starts,
            without,
            Optional.ofNullable(format),
            devices);
    VmRestoreOptions.PreparedRestore prepared = cliContext.client().vms().previewRestore(request);
    if (dryRun.isSet()) {
      VmRestorePreview preview =
          prepared
              .preview()
              .orElseThrow(
                  () -> ErrorCode.ALREADY_RUNNING.exception("this restore is already running"));
      print(preview, _ -> text(prepared, preview));
      return 0;
    }
    confirm(questions(prepared));
    if (prepared.replaces().isPresent())
      cliContext.client().runs().terminate(prepared.input().workflowId());
    return run(prepared.input(), detach.waitMode());
  }

  private static String text(VmRestoreOptions.PreparedRestore prepared, VmRestorePreview preview) {
    List<String> lines = new ArrayList<>();
    lines.add(
        "would restore %s on %s to %s"
            .formatted(preview.vm(), prepared.host(), UnitFormat.time(preview.time())));
    for (VmRestorePreview.Disk disk : preview.disks())
      lines.add(
          "  %s: %s from %s to %s"
              .formatted(
                  disk.target(),
                  UnitFormat.bytes(disk.sizeBytes()),
                  disk.copies().getFirst().archive(),
                  disk.path()));
    preview
        .warnings()
        .forEach(warning -> lines.add("warning: " + UnitFormat.localizeTimes(warning)));
    lines.addAll(questions(prepared));
    return String.join("\n", lines);
  }

  /** What the operator has not asked for, and must agree to. */
  private static List<String> questions(VmRestoreOptions.PreparedRestore prepared) {
    List<String> lines = new ArrayList<>();
    prepared
        .copyReason()
        .ifPresent(reason ->
            lines.add("the restored VM will be a copy with its network links down: " + reason));
    prepared
        .replaces()
        .ifPresent(other ->
            lines.add(
                "an earlier restore on %s is given up. That host does not respond; make sure that it is off"
                    .formatted(other)));
    for (String resource :
        prepared.preview().map(VmRestorePreview::hostResources).orElse(List.of()))
      lines.add("the VM will get access to this on %s: %s".formatted(prepared.host(), resource));
    return lines;
  }

  private void confirm(List<String> questions) throws BackstayException, IOException {
    if (questions.isEmpty()) return;
    if (!yes && !cliContext.isInteractive())
      throw ErrorCode.GRANT_REQUIRED
          .exception("the restore needs your confirmation")
          .attempted("restore " + name)
          .found(String.join(System.lineSeparator(), questions))
          .next("add --yes to confirm");
    questions.forEach(cliContext.output()::printMessage);
    if (!yes) ConfirmationPrompt.requireTypedName(cliContext, "Type 'yes' to continue: ", "yes");
  }
}
