package io.backstay.cli.volume;

import io.backstay.cli.command.ServerPathConverter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.command.YesNo;
import io.backstay.model.Compression;
import io.backstay.model.LogFullPolicy;
import io.backstay.model.LogReleasePolicy;
import io.backstay.workflow.volume.SetVolumeWorkflow;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code volume set}. */
@Command(
    name = "set",
    description = {
      "Change the settings of a volume while it is in use. Settings that you do not specify"
          + " are unchanged. Offline servers pick up the change when they return. Use --device to"
          + " tell Backstay that the volume's data has moved.",
      "",
      "The storage server runs hooks with its own privileges, so you can set them only on that"
          + " server's host, and not together with other settings."
    },
    footer = {
      "  backstay volume set vol1 --compression zstd:3",
      "  backstay volume set vol1 --proxy p1,p0 --release-on archive",
      "  backstay volume set vol1 --log-rate-limit none --cut-interval 30s",
      "  backstay volume set vol0 --device /dev/vg0/data",
      "  backstay volume set vol0 --share no",
      "  backstay volume set db --before-cut 'psql -c CHECKPOINT'",
      "  backstay volume set db --before-cut /root/lock-db --after-cut /root/unlock-db"
    })
public final class SetVolumeCommand extends SingleVolumeCommand {
  @Option(
      names = "--proxy",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Proxies that relay the log, such as p0,p1, in order of preference. A proxy that"
              + " you remove still delivers the changes it has already stored.")
  private List<String> proxies;

  @Option(
      names = "--release-on",
      paramLabel = "WHO",
      description =
          "Where the log must be stored before the storage server can discard it: proxy or"
              + " archive.")
  private LogReleasePolicy releasePolicy;

  @Option(
      names = "--compression",
      paramLabel = "HOW",
      description = "Compression for new changes sent to the archive: zstd:1, snappy, none ...")
  private String compression;

  @Option(
      names = "--log-rate-limit",
      paramLabel = "RATE",
      description =
          "Maximum transfer rate from the storage server to the proxy, such as"
              + " 100MiB/s, or 'none'.")
  private String rateLimit;

  @Option(
      names = "--diff-rate-limit",
      paramLabel = "RATE",
      description = "Maximum transfer rate from a proxy to an archive, or 'none'.")
  private String diffRateLimit;

  @Option(
      names = "--cut-interval",
      paramLabel = "D",
      description =
          "How often a new point is created while the volume is being written to," + " such as 1m.")
  private String cutInterval;

  @Option(
      names = "--on-log-full",
      paramLabel = "WHAT",
      description =
          "What happens when the log is full. overflow: the oldest log entries are discarded."
              + " block: writes wait.")
  private LogFullPolicy onLogFull;

  @Option(
      names = "--device",
      paramLabel = "PATH",
      converter = ServerPathConverter.class,
      description =
          "New path of the volume's data. For a plain volume, this can be another device,"
              + " even on another host: HOST:/PATH. Cannot be combined with other options.")
  private String device;

  @Option(
      names = "--share",
      paramLabel = "yes|no",
      description =
          "Whether archives store data that this volume has in common with others only once (default: yes)."
              + " With 'no', they undo existing sharing in the background, which takes disk space. Cannot be combined with other options.")
  private YesNo share;

  @ArgGroup(exclusive = false, heading = "Hooks:%n")
  private HookOptions hooks;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    List<OptionSpec> own =
        spec.options().stream()
            .filter(option -> !(option.inherited() || option.usageHelp() || option.versionHelp()))
            .toList();
    boolean changesSettings =
        own.stream().anyMatch(option -> option.group() == null && option.getValue() != null);
    if (hooks != null) {
      if (spec.commandLine().getParseResult().matchedOptions().stream()
          .anyMatch(option -> own.contains(option) && option.group() == null))
        throw new IllegalArgumentException("hooks cannot be changed together with other settings");
      print(hooks.apply(cliContext, volume), HookOptions::text);
      return 0;
    }
    if (!changesSettings)
      throw new IllegalArgumentException(
          "nothing to change: specify at least one of "
              + own.stream().map(OptionSpec::longestName).collect(Collectors.joining(", ")));
    SetVolumeWorkflow.Input input =
        new SetVolumeWorkflow.Input(
            volume,
            proxies,
            releasePolicy,
            compression == null ? null : Compression.parse(compression),
            rateLimit,
            diffRateLimit,
            cutInterval,
            onLogFull,
            device,
            share == null ? null : share == YesNo.YES);
    return run(input);
  }
}
