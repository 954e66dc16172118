package io.backstay.cli.volume;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.RetentionPrinter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.terminal.Output;
import io.backstay.cli.terminal.SizeConverter;
import io.backstay.client.connection.CommandError;
import io.backstay.client.run.RunClient;
import io.backstay.client.volume.VolumeClient;
import io.backstay.host.attach.AttachmentRegistry;
import io.backstay.host.attach.AttachmentSpec;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.workflow.backup.FullBackupWorkflow;
import io.backstay.workflow.core.HostPath;
import io.backstay.workflow.volume.AddVolumeWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code volume add}. */
@Command(
    name = "add",
    description =
        "Add one or more volumes to the group. No data is read until you run 'backstay backup"
            + " full'. If some volumes cannot be added, the others are still added and the exit"
            + " code is 3. Repeat the command to add the rest.",
    footer = {
      "  backstay volume add vol0 --kind plain --device /srv/disk.img",
      "  backstay volume add db --size 20G --attach",
      "  backstay volume add vol1 --kind logged --size 10G",
      "  backstay volume add vol2 --kind logged --size 10G --archive a0,a1 --release-on archive",
      "  backstay volume add vol3 --kind logged --size 10G --copies 2 --spread rack",
      "  backstay volume add --kind plain --devices /dev/vg0/*",
      "  backstay volume add --kind plain --devices db=/dev/sdb mail=/dev/sdc",
      "  backstay volume add web1 web2 web3 --size 20G"
    })
public final class AddVolumeCommand extends CliCommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..*",
      description = "Name of the new volume. With --size, you can specify several names.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--kind",
      paramLabel = "KIND",
      description =
          "plain: a file or block device that other programs use. logged: a block device that"
              + " Backstay serves over NBD and backs up continuously. With --size, the default is"
              + " logged.")
  private VolumeKind kind;

  @Option(
      names = {"--device", "--data"},
      paramLabel = "[HOST:]PATH",
      converter = ServerPathConverter.class,
      description =
          "The file or block device that holds the data: a path on this host, or HOST:/path"
              + " on another host. For a logged volume, the device must be as large as the volume.")
  private String device;

  @Option(
      names = "--devices",
      arity = "1..*",
      paramLabel = "[NAME=][HOST:]PATH",
      description =
          "Add one volume for each of these files or block devices. By default, a volume's"
              + " name is the last part of its path, minus any extension such as .img.")
  private List<String> devices = new ArrayList<>();

  @Option(
      names = "--size",
      paramLabel = "SIZE",
      converter = SizeConverter.class,
      description = "Size of a new logged volume, such as 10G. Backstay creates its data file.")
  private Long sizeBytes;

  @Option(
      names = "--log",
      paramLabel = "PATH",
      converter = ServerPathConverter.class,
      description = "Log device of a logged volume. Default: Backstay creates a log file.")
  private String log;

  @Option(
      names = "--log-size",
      paramLabel = "SIZE",
      converter = SizeConverter.class,
      description =
          "Size of the log file. Default: an eighth of the volume, but at least 512M and at"
              + " most 8G. The minimum does not apply to volumes under 64M.")
  private Long logBytes;

  @Option(
      names = "--tail-size",
      paramLabel = "SIZE",
      converter = SizeConverter.class,
      description =
          "Memory for buffering a logged volume's most recent writes. Default: 64M, or less"
              + " for volumes under 512M.")
  private Long tailBytes;

  @Option(
      names = "--on-log-full",
      paramLabel = "WHAT",
      description =
          "What happens when the log is full because no archive is receiving it. overflow"
              + " (default): the oldest log entries are discarded, and the archive needs a new"
              + " backup. block: writes wait.")
  private LogFullPolicy onLogFull;

  @Option(
      names = "--server",
      paramLabel = "SERVER",
      description =
          "Storage server for the volume. Default: the first storage server on the volume's host.")
  private String storage;

  @Option(
      names = "--archive",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Archives that store the volume, such as a0,a1. The first one is the primary. "
              + "Default: Backstay chooses one.")
  private List<String> archives;

  @Option(
      names = "--copies",
      paramLabel = "N",
      description =
          "Number of archives that store the volume. If --archive names fewer, Backstay"
              + " chooses the rest. All of them receive the changes of a logged volume"
              + " continuously. For a plain volume, each backup goes to the first archive and is"
              + " then replicated to the others.")
  private Integer copies;

  @Option(
      names = "--spread",
      paramLabel = "LABEL",
      description =
          "Put each copy in a different location. Specify rack, datacenter, another server"
              + " label (see 'backstay server set'), or 'host' for different hosts.")
  private String spread;

  @Option(
      names = "--proxy",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Proxies that relay the log, such as p0,p1, in order of preference. Default: all"
              + " proxies of the group.")
  private List<String> proxies;

  @Option(
      names = "--release-on",
      paramLabel = "WHO",
      description =
          "Where the log must be stored before the storage server can discard it: proxy"
              + " (default) or archive. With 'archive', no data is lost if a proxy's disk fails.")
  private LogReleasePolicy releasePolicy;

  @Option(
      names = "--compression",
      paramLabel = "HOW",
      description =
          "Compression for changes sent to the archive: zstd:1 (default), snappy, none ...")
  private String compression;

  @Option(
      names = "--log-rate-limit",
      paramLabel = "RATE",
      description =
          "Maximum transfer rate from the storage server to the proxy, such as" + " 100MiB/s.")
  private String rateLimit;

  @Option(
      names = "--diff-rate-limit",
      paramLabel = "RATE",
      description = "Maximum transfer rate from a proxy to an archive.")
  private String diffRateLimit;

  @Option(
      names = "--cut-interval",
      paramLabel = "D",
      description =
          "How often a new point is created while the volume is being written to, such as 1m."
              + " Default: 5s. The archive lags by at most this interval plus the transfer time.")
  private String cutInterval;

  @Option(
      names = "--attach",
      description =
          "Also make the new logged volume available as /dev/backstay/NAME, and take its first backup. Needs root on the volume's host.")
  private boolean attach;

  /** An existing disk can become either kind of volume, so the user must choose. */
  private VolumeKind kind() {
    if (kind != null) return kind;
    if (sizeBytes != null || attach) return VolumeKind.LOGGED;
    throw new IllegalArgumentException(
        "add --kind plain if other programs write to the device, or --kind logged if Backstay"
            + " should serve it and back it up continuously");
  }

  @Override
  public Integer call() throws Exception {
    VolumeKind wanted = kind();
    List<NewVolumeArgument> volumes =
        NewVolumeArgument.parseAll(names, Optional.ofNullable(device), devices);
    if (log != null && volumes.size() > 1)
      throw new IllegalArgumentException(
          "--log cannot be used with several volumes: each" + " volume needs its own log");
    GroupConfigFile group = cliContext.requireRunningGroup();
    List<AddVolumeWorkflow.Input> inputs =
        volumes.stream().map(argument -> input(group, wanted, argument)).toList();
    boolean isSeveral = inputs.size() > 1 || !devices.isEmpty();
    if (attach && (isSeveral || wanted != VolumeKind.LOGGED))
      throw new IllegalArgumentException("--attach takes a single logged volume");
    int exit;
    if (isSeveral) exit = addAll(inputs);
    else if (attach) exit = addAndAttach(group, inputs.getFirst());
    else exit = run(inputs.getFirst());
    RetentionPrinter.print(cliContext, volumes.stream().map(NewVolumeArgument::name).toList());
    return exit;
  }

  /** The result of {@code volume add --attach}. */
  record AddAndAttachResult(
      AddVolumeWorkflow.Result added,
      AttachVolumeCommand.Result attached,
      FullBackupWorkflow.Result backup) {}

  private int addAndAttach(GroupConfigFile group, AddVolumeWorkflow.Input input)
      throws BackstayException, IOException, InterruptedException {
    String volume = input.volume();
    cliContext.attachments().forVolume(volume, expectedStorage(group, input)).requireAttachable();
    RunPrinter printer = new RunPrinter(cliContext);
    RunClient runs = cliContext.client().runs();
    AddVolumeWorkflow.Result added = printer.follow(runs.start(input)).result();
    printIfText(ResultFormatter.text(added));
    AttachVolumeCommand.Result result =
        AttachVolumeCommand.attach(cliContext, AttachmentSpec.forDeviceOnly(volume));
    printIfText(AttachVolumeCommand.text(result));
    FullBackupWorkflow.Result backup =
        printer.follow(runs.start(new FullBackupWorkflow.Input(volume, null, null))).result();
    print(
        new AddAndAttachResult(added, result, backup),
        _ -> ResultFormatter.format(backup).orElseThrow());
    return 0;
  }

  private void printIfText(String line) {
    if (!cliContext.output().format().isMachineReadable()) print(line, Function.identity());
  }

  /**
   * The storage server that the volume will get, or another one on the same host.
   *
   * @throws BackstayException if that host is not this one
   */
  private static String expectedStorage(GroupConfigFile group, AddVolumeWorkflow.Input input)
      throws BackstayException {
    if (input.storage() != null) return input.storage();
    boolean isLocal =
        Optional.ofNullable(input.device())
            .flatMap(path -> HostPath.parse("device", path).host())
            .stream()
            .allMatch(group.host()::equals);
    List<ServerRecord> local = group.servers(Role.STORAGE);
    if (isLocal && !local.isEmpty()) return local.getFirst().name();
    throw AttachmentRegistry.wrongHostError("the volume would be on another host");
  }

  private AddVolumeWorkflow.Input input(
      GroupConfigFile group, VolumeKind wanted, NewVolumeArgument volume) {
    Optional<String> path =
        volume.device().map(device -> storage == null ? group.qualifyPathWithHost(device) : device);
    String server = storage;
    if (server == null && path.isEmpty() && group.hosts().isPresent())
      server =
          group.servers(Role.STORAGE).stream().findFirst().map(ServerRecord::name).orElse(null);
    return new AddVolumeWorkflow.Input(
        volume.name(),
        wanted,
        path.orElse(null),
        server,
        null,
        sizeBytes,
        log,
        logBytes,
        tailBytes,
        onLogFull,
        archives,
        proxies,
        releasePolicy,
        compression == null ? null : Compression.parse(compression),
        rateLimit,
        diffRateLimit,
        cutInterval,
        copies,
        spread);
  }

  /** Prints each volume as soon as it is added, and returns the exit code. */
  private int addAll(List<AddVolumeWorkflow.Input> inputs)
      throws BackstayException, IOException, InterruptedException {
    boolean isText = !cliContext.output().format().isMachineReadable();
    VolumeClient.AddResult result =
        cliContext
            .client()
            .volumes()
            .addAll(
                inputs,
                added -> {
                  if (isText) print(added, ResultFormatter::text);
                });
    List<VolumeClient.AddFailure> failed = result.failed();
    if (isText)
      failed.forEach(failure ->
          cliContext
              .output()
              .printMessage(failure.volume() + ": " + Output.formatFailure(failure.error())));
    print(result, AddVolumeCommand::text);
    if (failed.isEmpty()) return 0;
    return failed.size() < inputs.size()
        ? CommandError.EXIT_PARTIAL
        : failed.getFirst().error().exit();
  }

  private static String text(VolumeClient.AddResult result) {
    List<String> failed = result.failed().stream().map(VolumeClient.AddFailure::volume).toList();
    return "added: "
        + result.added().size()
        + (result.existing().isEmpty() ? "" : ", already there: " + result.existing().size())
        + (failed.isEmpty() ? "" : ", failed: " + Names.formatFirstFew(failed));
  }
}
