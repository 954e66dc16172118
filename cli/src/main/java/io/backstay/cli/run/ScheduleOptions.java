package io.backstay.cli.run;

import io.backstay.cli.command.ConcurrencyOption;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.schedule.ScheduleSettingsBuilder;
import io.backstay.client.schedule.ScheduledRunKind;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code schedule add} and {@code schedule set}. */
final class ScheduleOptions {
  @Option(
      names = "--run",
      paramLabel = "KIND",
      description = "What to run: ${COMPLETION-CANDIDATES}.")
  private ScheduledRunKind kind;

  @Option(
      names = "--volumes",
      paramLabel = "NAMES",
      description =
          "Volumes, separated by commas. '*' matches any characters; vm:NAME selects a virtual machine.")
  private String volumes;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      description = "Run at this interval: 15m, 1h, 1d.")
  private String every;

  @Option(names = "--at", paramLabel = "HH:MM", description = "Run every day at this time.")
  private String at;

  @Option(
      names = "--window",
      paramLabel = "HH:MM-HH:MM",
      description =
          "Start runs only within this daily time window. A run that has started continues"
              + " after the window ends. Missed runs are not started outside the window.")
  private String window;

  @Option(
      names = "--time-zone",
      paramLabel = "ZONE",
      description =
          "Time zone of --at and --window, such as Europe/Berlin. Default: this host's time zone.")
  private String zone;

  @Option(
      names = "--to",
      paramLabel = "SERVER",
      description = "For replicate: the archive that receives the points.")
  private String to;

  @Option(
      names = "--archive",
      paramLabel = "SERVER",
      description =
          "For retain, verify and drill: the archive to use. Default: each volume's primary"
              + " archive.")
  private String archive;

  @Option(
      names = "--rate-limit",
      paramLabel = "RATE",
      description =
          "For backup, backup-hash, replicate and verify-source: maximum rate for each volume, such"
              + " as 50MiB/s.")
  private String rateLimit;

  @Option(
      names = "--merge",
      negatable = true,
      description =
          "For replicate: merge diffs before sending. The archive receives all snapshots, but"
              + " fewer of the other points.")
  private Boolean merge;

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description = "For drill-vm: how long to wait for each guest's agent. Default: 10m.")
  private String timeout;

  @Mixin private ConcurrencyOption concurrency;

  ScheduleSettings toSettings() {
    return ScheduleSettingsBuilder.builder()
        .run(kind)
        .volumes(volumes == null ? null : List.of(volumes))
        .every(every)
        .at(at)
        .window(window)
        .timeZone(zone)
        .to(to)
        .archive(archive)
        .rateLimit(rateLimit)
        .merge(merge)
        .timeout(timeout)
        .atOnce(concurrency.limit().orElse(null))
        .build();
  }
}
