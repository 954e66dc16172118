package io.backstay.cli.run;

import io.backstay.cli.command.ConcurrencyOption;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.PolicySettingsBuilder;
import io.backstay.client.settings.Settings;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code policy add} and {@code policy set}. */
final class BackupPolicyOptions {
  @Option(
      names = "--volumes",
      paramLabel = "NAMES",
      description =
          "Volumes, separated by commas. '*' matches any characters; vm:NAME selects a virtual machine.")
  private String volumes;

  @Option(names = "--every", paramLabel = "TIME", description = "Back up at this interval: 1h, 1d.")
  private String every;

  @Option(
      names = "--keep",
      paramLabel = "LIST",
      description =
          "How long to keep points, such as 14d,12m: one point for each of the last 14 days"
              + " and 12 months. The units h, d, w, m and y mean hours, days, weeks, months and"
              + " years. Applies to every copy"
              + " that has no retention policy of its own. 'all', the default, keeps all points.")
  private String keep;

  @Option(
      names = "--keep-within",
      paramLabel = "TIME",
      description = "With --keep: also keep every point for this long. Default: 2d.")
  private String keepWithin;

  @Option(
      names = {"--copies", "--copy"},
      split = ",",
      paramLabel = "SERVER",
      description = "Archives and buckets that receive a copy of each point, or 'none'.")
  private List<String> copies;

  @Option(
      names = "--time-zone",
      paramLabel = "ZONE",
      description =
          "Time zone that defines day boundaries for --keep. Default: this host's time zone.")
  private String zone;

  @Option(
      names = "--repair",
      description =
          "If an archive has been down for an hour, copy its volumes to another archive automatically. Nothing is deleted.")
  private boolean repair;

  @Option(
      names = "--repair-after",
      paramLabel = "TIME",
      description =
          "Like --repair, but after this time, such as 10m or 1d. 'none' switches it off.")
  private String repairAfter;

  @Mixin private ConcurrencyOption concurrency;

  PolicySettings toSettings() {
    return PolicySettingsBuilder.builder()
        .volumes(volumes == null ? null : List.of(volumes))
        .every(every)
        .keep(keep)
        .keepWithin(keepWithin)
        .timeZone(zone)
        .copies(List.of(Settings.NONE).equals(copies) ? List.of() : copies)
        .repairAfter(
            repairAfter == null && repair
                ? BackupPolicySpec.REPAIR_AFTER_DEFAULT.toString()
                : repairAfter)
        .atOnce(concurrency.limit().orElse(null))
        .build();
  }
}
