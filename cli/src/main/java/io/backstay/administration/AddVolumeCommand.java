package io.backstay.administration;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.RetentionSurvey;
import io.backstay.command.RunStarter;
import io.backstay.command.ServerPath;
import io.backstay.command.ShellCommand;
import io.backstay.group.GroupFile;
import io.backstay.model.Compression;
import io.backstay.model.OnLogFull;
import io.backstay.model.ReleaseOn;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.VolumeKind;
import io.backstay.terminal.Quantity;
import io.backstay.terminal.Sizes;
import io.backstay.workflow.AddVolume;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code volume add}. */
@Command(
    name = "add",
    description =
        "Add one or many volumes to the group. No data is read yet; 'backstay backup full' does that."
            + " If some of many volumes cannot be added, the others still are, and the exit code is 3. Repeat the command to add the rest.",
    footer = {
      "  backstay volume add vol0 --kind plain --device /srv/disk.img",
      "  backstay volume add vol1 --kind logged --size 10G",
      "  backstay volume add vol2 --kind logged --size 10G --archive a0,a1 --release-on archive",
      "  backstay volume add vol3 --kind logged --size 10G --copies 2 --spread rack",
      "  backstay volume add --kind plain --devices /dev/vg0/*",
      "  backstay volume add --kind plain --devices db=/dev/sdb mail=/dev/sdc",
      "  backstay volume add web1 web2 web3 --size 20G"
    })
public final class AddVolumeCommand extends ShellCommand {
  @Parameters(
      paramLabel = "NAME",
      arity = "0..*",
      description = "Name of the new volume. With --size, several names are possible.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--kind",
      paramLabel = "KIND",
      description =
          "plain: a file or block device that other programs use. logged: a block device "
              + "that Backstay serves over NBD and backs up continuously; the default with --size.")
  private VolumeKind kind;

  @Option(
      names = {"--device", "--data"},
      paramLabel = "[NODE:]PATH",
      converter = ServerPath.class,
      description =
          "The file or block device with the data: a path on this machine, or NODE:/path "
              + "on another one. For a logged volume, the device must be as large as the "
              + "volume.")
  private String device;

  @Option(
      names = "--devices",
      arity = "1..*",
      paramLabel = "[NAME=][NODE:]PATH",
      description =
          "Add one volume for each of these files or block devices. Its default name is the last"
              + " part of the path, without an extension such as .img.")
  private List<String> devices = new ArrayList<>();

  @Option(
      names = "--size",
      paramLabel = "SIZE",
      converter = Sizes.class,
      description = "Size of a new logged volume, such as 10G. Backstay creates its data file.")
  private Long sizeBytes;

  @Option(
      names = "--log",
      paramLabel = "PATH",
      converter = ServerPath.class,
      description = "Log device of a logged volume. Default: Backstay creates a log file.")
  private String log;

  @Option(
      names = "--log-size",
      paramLabel = "SIZE",
      converter = Sizes.class,
      description =
          "Size of the log file. Default: an eighth of the volume, from 512M to 8G; less for "
              + "volumes below 64M.")
  private Long logBytes;

  @Option(
      names = "--tail-size",
      paramLabel = "SIZE",
      converter = Sizes.class,
      description =
          "Memory for the newest writes of a logged volume. Default: 64M, or less for volumes below"
              + " 512M.")
  private Long tailBytes;

  @Option(
      names = "--on-log-full",
      paramLabel = "WHAT",
      description =
          "What happens when the log is full because no archive takes it. overflow "
              + "(default): the oldest log is discarded, and the archive needs a new backup. "
              + "block: writes wait.")
  private OnLogFull onLogFull;

  @Option(
      names = "--on",
      paramLabel = "SERVER",
      description = "Storage server for the volume. Default: the first one on its machine.")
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
          "Number of archives that store the volume. Backstay chooses those that --archive does not"
              + " name. All of them get the changes of a logged volume continuously. For a plain"
              + " volume, each backup goes to the first one and is then replicated to the others.")
  private Integer copies;

  @Option(
      names = "--spread",
      paramLabel = "LABEL",
      description =
          "All copies must be in different places: rack, datacenter, another label of the servers "
              + "(see 'backstay server set'), or node for different machines.")
  private String spread;

  @Option(
      names = "--proxy",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Proxies that the log goes through, such as p0,p1, in order of preference. "
              + "Default: all proxies of the group.")
  private List<String> proxies;

  @Option(
      names = "--release-on",
      paramLabel = "WHO",
      description =
          "Who must have stored the log before the storage discards it. proxy (default), "
              + "or archive: then losing a proxy's disk loses nothing.")
  private ReleaseOn releaseOn;

  @Option(
      names = "--compression",
      paramLabel = "HOW",
      description =
          "Compression of the changes that are sent to the archive: snappy (default), "
              + "zstd:3, none ...")
  private String compression;

  @Option(
      names = "--log-rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate from the storage to the proxy, such as 100MiB/s.")
  private String rateLimit;

  @Option(
      names = "--diff-rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate from a proxy to an archive.")
  private String diffRateLimit;

  @Option(
      names = "--cut-interval",
      paramLabel = "D",
      description =
          "How often a new point is made while there are writes, such as 1m. Default: 5s. "
              + "The archive lags by at most this, plus the transfer time.")
  private String cutInterval;

  /** An existing disk can become either kind, so the user has to choose one. */
  private VolumeKind kind() {
    if (kind != null) return kind;
    if (sizeBytes != null) return VolumeKind.LOGGED;
    throw new IllegalArgumentException(
        "add --kind plain if other programs write to the device, or --kind logged if Backstay"
            + " should serve it and back it up continuously");
  }

  @Override
  public Integer call() throws Exception {
    VolumeKind wanted = kind();
    List<NewVolume> volumes = NewVolume.of(names, Optional.ofNullable(device), devices);
    if (log != null && volumes.size() > 1)
      throw new IllegalArgumentException("--log is for a single volume: each needs its own log");
    GroupFile group = shell.group();
    List<AddVolume.Input> inputs = volumes.stream().map(one -> input(group, wanted, one)).toList();
    int exit =
        inputs.size() > 1 || !devices.isEmpty()
            ? new AddVolumes(shell, group).add(inputs)
            : RunStarter.start(
                shell, inputs.getFirst(), RunStarter.Stay.FOLLOW, AddVolumeCommand::text);
    RetentionSurvey.tell(shell, volumes.stream().map(NewVolume::name).toList());
    return exit;
  }

  private AddVolume.Input input(GroupFile group, VolumeKind wanted, NewVolume volume) {
    Optional<String> path =
        volume.device().map(its -> storage == null ? ServerPath.on(group, its) : its);
    String server = storage;
    if (server == null && path.isEmpty() && group.hosts().isPresent())
      server =
          group.servers(Role.STORAGE).stream().findFirst().map(ServerRecord::name).orElse(null);
    return new AddVolume.Input(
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
        releaseOn,
        compression == null ? null : Compression.parse(compression),
        rateLimit,
        diffRateLimit,
        cutInterval,
        copies,
        spread);
  }

  public static String text(ObjectNode result) {
    String proxies = names(result.path("proxies"));
    return "%s: %s, %s, %s at %s, backed up to %s%s"
        .formatted(
            result.path("volume").asText(),
            result.path("kind").asText(),
            Quantity.bytes(result.path("sizeBytes").asLong()),
            result.path("device").asText(),
            result.path("storage").asText(),
            names(result.path("archives")),
            proxies.isEmpty() ? "" : " through " + proxies);
  }

  private static String names(JsonNode servers) {
    return StreamSupport.stream(servers.spliterator(), false)
        .map(JsonNode::asText)
        .collect(Collectors.joining(", "));
  }
}
