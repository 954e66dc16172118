package io.backstay.cli.vm;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.RetentionPrinter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.YesNo;
import io.backstay.cli.terminal.SizeConverter;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.RetentionShorthand;
import io.backstay.client.vm.AddVmRequest;
import io.backstay.model.Names;
import io.backstay.model.RetentionPolicy;
import io.backstay.model.WriteLogConfig;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code vm add}. */
@Command(
    name = "add",
    description = {
      "Back up a virtual machine on any host. Each disk becomes a volume named after the VM: web-vda, web-vdb. The volume web-definition holds its definition, UEFI variables, TPM state and small CD images. Disks that are attached later are added by the next backup.",
      "No data is read unless you specify --schedule, --continuous or --standby. Repeat the command to change a setting."
    },
    footer = {
      "  backstay vm add web --continuous --standby h2",
      "  backstay vm add web --schedule 1h --keep 14d,12m --copy a1",
      "  backstay vm add --all --schedule 1d --keep 30d",
      "  backstay vm add db --exclude vdc --scratch /srv/scratch --scratch-limit 50G"
    })
final class AddVmCommand extends CliCommand {

  @Mixin private VmCommands.SelectionOptions selection;

  @Option(
      names = "--disk",
      split = ",",
      paramLabel = "TARGET",
      description =
          "Only these of the present disks, such as vda,vdb. Replaces earlier exclusions.")
  private List<String> only = List.of();

  @Option(
      names = "--exclude",
      split = ",",
      paramLabel = "PART",
      description = "Leave out these disks or other parts, such as vdc or hostdev0.")
  private List<String> excluded = List.of();

  @Option(
      names = "--archive",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Archives that store a new VM; the first one is the primary. Default: Backstay chooses one.")
  private List<String> archives = List.of();

  @Option(
      names = "--scratch",
      paramLabel = "DIR",
      description =
          "Directory on the VM's host for the blocks that the guest overwrites during a backup. Default: that of each disk.")
  private Path scratch;

  @Option(
      names = "--scratch-limit",
      paramLabel = "SIZE",
      converter = SizeConverter.class,
      description =
          "The most scratch space for one backup. Default: what the file system can spare.")
  private Long scratchBytesMax;

  @Option(
      names = "--continuous",
      arity = "0..1",
      fallbackValue = "yes",
      paramLabel = "yes|no",
      description =
          "Make a crash-consistent restore point every few seconds. Unless you specify otherwise, a new VM also gets an hourly backup, and keeps all points for a day, hourly points for 48 hours and daily points for 14 days.")
  private YesNo continuous;

  @Option(
      names = "--cut-interval",
      paramLabel = "TIME",
      description = "With --continuous: the time between restore points, at least 2s. Default: 5s.")
  private String cutInterval;

  @Option(
      names = "--standby",
      paramLabel = "HOST",
      description =
          "Prepare this host to take over the VM: keep a copy in its archive, check the host daily, and boot the VM there in a weekly drill. 'none' ends the checks and drills.")
  private String standby;

  @ArgGroup(exclusive = false)
  private PolicyOptions policy;

  /** The options that add a policy. */
  static final class PolicyOptions {
    @Option(
        names = "--schedule",
        paramLabel = "TIME",
        description =
            "Back up now, and again at this interval: 1h, 1d. Adds a policy named after the VM, or 'vms' with --all. Default with --continuous: 1h.")
    private String interval;

    @Option(
        names = "--keep",
        paramLabel = "LIST",
        description =
            "How long to keep points, such as 14d,12m; see 'policy add'. Default: all points are kept, except with --continuous.")
    private String keep;

    @Option(
        names = "--copy",
        split = ",",
        paramLabel = "SERVER",
        description = "Archives that receive a copy of each point.")
    private List<String> copies = List.of();

    BackupPolicySpec toPolicy(String name, String volumes) {
      Optional<RetentionPolicy> kept =
          Optional.ofNullable(keep)
              .map(text -> RetentionShorthand.parse(text, ZoneId.systemDefault()));
      return new BackupPolicySpec(
          name,
          volumes,
          interval == null
              ? AddVmRequest.CONTINUOUS_BACKUP_INTERVAL
              : DurationParser.parse(interval),
          kept,
          copies,
          Optional.empty(),
          Optional.empty());
    }
  }

  @Override
  public Integer call() throws Exception {
    if (cutInterval != null && continuous != YesNo.YES)
      throw new IllegalArgumentException("--cut-interval needs --continuous");
    if (policy != null && policy.interval == null && continuous != YesNo.YES)
      throw new IllegalArgumentException("--keep and --copy need --schedule or --continuous");
    Optional<String> interval =
        Optional.ofNullable(continuous)
            .map(answer ->
                answer == YesNo.NO
                    ? SetVolumeWorkflow.Input.NONE
                    : Objects.requireNonNullElse(cutInterval, WriteLogConfig.CUT_SECONDS + "s"));
    var addition =
        new AddVmRequest(
            selection.vm(),
            selection.hostFilter(),
            only,
            excluded,
            archives,
            Optional.ofNullable(scratch).map(path -> path.toAbsolutePath().normalize().toString()),
            Optional.ofNullable(scratchBytesMax),
            Optional.ofNullable(policy).map(given -> given::toPolicy),
            interval,
            Optional.ofNullable(standby));
    AddVmRequest.Result result =
        cliContext
            .client()
            .vms()
            .addToBackup(
                addition,
                new RunPrinter(cliContext),
                warning -> cliContext.output().printMessage("warning: " + warning));
    String with =
        result.stateFiles().isEmpty()
            ? ""
            : " (with %s)".formatted(String.join(", ", result.stateFiles()));
    String next = describeSettings(interval, result.selection());
    print(
        result,
        _ ->
            result.vms().isEmpty()
                ? "no virtual machines yet; new ones will be added"
                : "%s: %s%s; %s"
                    .formatted(
                        Names.formatFirstFew(result.vms()),
                        Names.formatFirstFew(result.volumes()),
                        with,
                        next));
    if (policy == null || policy.keep == null) RetentionPrinter.print(cliContext, result.volumes());
    return 0;
  }

  private String describeSettings(Optional<String> interval, String volumes) {
    List<String> parts = new ArrayList<>();
    interval.ifPresent(time ->
        parts.add(
            time.equals(SetVolumeWorkflow.Input.NONE)
                ? "continuous backup is off"
                : "a restore point every " + time));
    if (policy != null && policy.interval != null) parts.add("backed up every " + policy.interval);
    if (standby != null) parts.add("standby: " + standby);
    return parts.isEmpty()
        ? "to back up now: backstay backup hash '%s'".formatted(volumes)
        : String.join("; ", parts);
  }
}
