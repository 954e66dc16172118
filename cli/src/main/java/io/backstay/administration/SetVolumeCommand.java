package io.backstay.administration;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.backstay.command.RunStarter;
import io.backstay.command.ServerPath;
import io.backstay.command.VolumeCommand;
import io.backstay.model.Compression;
import io.backstay.model.OnLogFull;
import io.backstay.model.ReleaseOn;
import io.backstay.workflow.SetVolume;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code volume set}. */
@Command(
    name = "set",
    description =
        "Change the settings of a volume while it is used. Options that you do not give "
            + "stay as they are. Offline servers learn of the change when they return. With "
            + "--device: tell Backstay where the data of the volume are now.",
    footer = {
      "  backstay volume set vol1 --compression zstd:3",
      "  backstay volume set vol1 --proxy p1,p0 --release-on archive",
      "  backstay volume set vol1 --log-rate-limit none --cut-interval 30s",
      "  backstay volume set vol0 --device /dev/vg0/data"
    })
public final class SetVolumeCommand extends VolumeCommand {
  @Option(
      names = "--proxy",
      split = ",",
      paramLabel = "SERVER",
      description =
          "Proxies that the log goes through, such as p0,p1, in order of preference. A "
              + "proxy that you remove still delivers what it has stored.")
  private List<String> proxies;

  @Option(
      names = "--release-on",
      paramLabel = "WHO",
      description =
          "Who must have stored the log before the storage discards it: proxy or archive.")
  private ReleaseOn releaseOn;

  @Option(
      names = "--compression",
      paramLabel = "HOW",
      description =
          "Compression of new changes that are sent to the archive: snappy, zstd:3, none " + "...")
  private String compression;

  @Option(
      names = "--log-rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate from the storage to the proxy, such as 100MiB/s, or none.")
  private String rateLimit;

  @Option(
      names = "--diff-rate-limit",
      paramLabel = "RATE",
      description = "Maximum rate from a proxy to an archive, or none.")
  private String diffRateLimit;

  @Option(
      names = "--cut-interval",
      paramLabel = "D",
      description = "How often a new point is made while there are writes, such as 1m.")
  private String cutInterval;

  @Option(
      names = "--on-log-full",
      paramLabel = "WHAT",
      description =
          "What happens when the log is full. overflow: the oldest log is discarded. "
              + "block: writes wait.")
  private OnLogFull onLogFull;

  @Option(
      names = "--device",
      paramLabel = "PATH",
      converter = ServerPath.class,
      description =
          "New path of the volume's data. For a plain volume it may be another device, also on another host: HOST:/PATH. "
              + "Use it without other options.")
  private String device;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    List<OptionSpec> own =
        spec.options().stream()
            .filter(option -> !(option.inherited() || option.usageHelp() || option.versionHelp()))
            .toList();
    if (own.stream().allMatch(option -> option.getValue() == null))
      throw new IllegalArgumentException(
          "nothing to change was given: give at least one of "
              + own.stream().map(OptionSpec::longestName).collect(Collectors.joining(", ")));
    SetVolume.Input input =
        new SetVolume.Input(
            volume,
            proxies,
            releaseOn,
            compression == null ? null : Compression.parse(compression),
            rateLimit,
            diffRateLimit,
            cutInterval,
            onLogFull,
            device);
    return RunStarter.start(shell, input, RunStarter.Stay.FOLLOW, SetVolumeCommand::text);
  }

  public static String text(ObjectNode result) {
    String name = result.path("volume").asText();
    if (result.path("changes").isEmpty())
      return name + ": nothing changed, it has these settings already";
    return StreamSupport.stream(result.path("changes").spliterator(), false)
        .map(change ->
            "%s: %s %s, was %s"
                .formatted(
                    name,
                    change.path("setting").asText(),
                    change.path("to").asText(),
                    change.path("from").asText()))
        .collect(Collectors.joining("\n"));
  }
}
