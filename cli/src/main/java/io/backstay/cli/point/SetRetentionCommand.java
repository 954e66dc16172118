package io.backstay.cli.point;

import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.SingleVolumeCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.point.RemovalPreview;
import io.backstay.client.schedule.DailyTimeParser;
import io.backstay.client.schedule.RetentionChangeReport;
import io.backstay.client.schedule.RetentionClient;
import io.backstay.diagnosis.CopyRetention;
import io.backstay.model.RetentionPolicy;
import io.backstay.workflow.core.DurationParser;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code retention set NAME}: stores a policy and makes sure that a schedule applies it. */
@Command(
    name = "set",
    description = {
      "Set a volume's retention policy, which determines the points that an archive keeps."
          + " Shows what the policy would remove, and adds a daily schedule to enforce it. The"
          + " first run is a day later.",
      "A point is kept if at least one option keeps it. Labelled snapshots, points in use, the"
          + " newest point and the first point of each of the last 7 days are always kept. If this"
          + " policy replaces another one, points kept by the old policy remain for 7 more days."
    },
    footer = {
      "  backstay retention set vol0 --keep-within 2d --keep-hourly 48 --keep-daily 14"
          + " --keep-monthly 12",
      "  backstay retention set vol0 --keep-daily 14 --lock 30d --dry-run",
      "  backstay retention set vol0 --keep-all"
    })
public final class SetRetentionCommand extends SingleVolumeCommand {
  @Mixin private ArchiveOrBucketOption archive;

  @Option(names = "--keep-last", paramLabel = "N", description = "The newest N points.")
  private int last;

  @Option(
      names = "--keep-within",
      paramLabel = "TIME",
      description =
          "Keep all points that are at most this much older than the newest point, such as"
              + " 2d.")
  private String within;

  @Option(
      names = "--keep-hourly",
      paramLabel = "N",
      description = "Keep the newest point of each of the last N hours that have points.")
  private int hourly;

  @Option(
      names = "--keep-daily",
      paramLabel = "N",
      description = "Keep the newest point of each of the last N days that have points.")
  private int daily;

  @Option(
      names = "--keep-weekly",
      paramLabel = "N",
      description = "Keep the newest point of each of the last N weeks that have points.")
  private int weekly;

  @Option(
      names = "--keep-monthly",
      paramLabel = "N",
      description = "Keep the newest point of each of the last N months that have points.")
  private int monthly;

  @Option(
      names = "--keep-yearly",
      paramLabel = "N",
      description = "Keep the newest point of each of the last N years that have points.")
  private int yearly;

  @Option(
      names = "--keep-all",
      description =
          "Remove the volume's own policy: all points are kept, unless a policy from 'policy"
              + " add' covers the volume.")
  private boolean all;

  @Option(
      names = "--lock",
      paramLabel = "TIME",
      description =
          "Protect points for this long, such as 30d. Applies to labelled snapshots and to"
              + " points kept by --keep-hourly through --keep-yearly. Nobody can remove a protected"
              + " point early or lift its protection.")
  private String lock;

  @Option(
      names = "--time-zone",
      paramLabel = "ZONE",
      description =
          "Time zone that defines day boundaries, such as Europe/Berlin. Default: this host's"
              + " time zone.")
  private String zone;

  @Mixin private DryRunOption dryRun;

  @Option(names = "--list-from", paramLabel = "G", description = RemovalFormatter.LIST_FROM)
  private long listFrom;

  @Override
  public Integer call() throws Exception {
    Optional<RetentionPolicy> policy = policy();
    RetentionClient retention = cliContext.client().retention();
    if (dryRun.isSet())
      print(
          retention.preview(volume, archive.name(), policy.orElseThrow(), listFrom),
          preview -> new RemovalFormatter(preview).table());
    else
      print(
          retention.setPolicy(volume, archive.name(), policy, listFrom, new RunPrinter(cliContext)),
          setResult -> text(setResult.outcome(), volume, setResult.run().result().archive()));
    return 0;
  }

  private Optional<RetentionPolicy> policy() {
    if (all) {
      boolean hasCounts =
          IntStream.of(last, hourly, daily, weekly, monthly, yearly).anyMatch(n -> n != 0);
      if (hasCounts || within != null || lock != null || dryRun.isSet())
        throw new IllegalArgumentException(
            "--keep-all cannot be combined with other --keep options, --lock or --dry-run");
      return Optional.empty();
    }
    return Optional.of(
        new RetentionPolicy(
            last,
            within == null ? Duration.ZERO : DurationParser.parse(within),
            hourly,
            daily,
            weekly,
            monthly,
            yearly,
            DailyTimeParser.parseZone(zone),
            lock == null ? Duration.ZERO : DurationParser.parse(lock)));
  }

  static String text(RetentionChangeReport outcome, String volume, String archive) {
    List<String> lines = new ArrayList<>();
    String now =
        outcome.retention().map(CopyRetention::description).orElse("has stored the policy");
    lines.add("%s: %s %s".formatted(volume, archive, now));
    if (outcome.retention().filter(CopyRetention::shared).isPresent())
      lines.add(
          "  the volume no longer has its own policy, so the shared policy applies; see"
              + " 'backstay policy list'");
    if (outcome.preview().isPresent())
      lines.addAll(effects(outcome, volume, archive, outcome.preview().get()));
    for (String other : outcome.unknown())
      lines.add("  could not check the policy on %s: no response".formatted(other));
    return UnitFormat.localizeTimes(String.join(System.lineSeparator(), lines));
  }

  private static List<String> effects(
      RetentionChangeReport outcome, String volume, String archive, RemovalPreview removal) {
    List<String> lines = new ArrayList<>();
    lines.add("  as of now, this policy " + new RemovalFormatter(removal).summaryLine());
    if (outcome.retention().filter(CopyRetention::paused).isPresent())
      lines.add(
          "  nothing is removed until you run: backstay schedule resume "
              + outcome.retention().get().schedule().orElseThrow());
    else
      outcome
          .firstRun()
          .ifPresent(at ->
              lines.add("  the first run is at %s; the schedule then runs daily".formatted(at)));
    lines.add(
        "  to see which points the next run removes: backstay retention apply %s --archive %s --dry-run"
            .formatted(volume, archive));
    String options = outcome.retention().flatMap(CopyRetention::policy).orElse("--help");
    for (String other : outcome.withoutPolicy())
      lines.add(
          "  the copy on %2$s has no policy and keeps all points; to set the same policy there: backstay retention set %1$s --archive %2$s %3$s"
              .formatted(volume, other, options));
    return lines;
  }
}
