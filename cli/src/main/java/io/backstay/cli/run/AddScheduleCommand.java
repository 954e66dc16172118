package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.ConcurrencyOption;
import io.backstay.cli.terminal.DailyTimeParser;
import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.client.schedule.ScheduledRunKind;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.policy.OverdueChecker;
import io.backstay.workflow.core.DurationParser;
import io.backstay.workflow.core.RateParser;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code schedule add}. */
@Command(
    name = "add",
    description =
        "Start runs automatically. A volume whose last run is still in progress is skipped;"
            + " the others are not held up. After an outage, the last missed run is started to"
            + " catch up.",
    footer = {
      "  backstay schedule add offsite --run replicate --to a1 --volumes 'db-*' --every 1h",
      "  backstay schedule add nightly --run backup --volumes vol0,vol1 --at 23:30",
      "  backstay schedule add hourly --run backup-hash --volumes '*' --every 1h --at-once 8",
      "  backstay schedule add db --run multi-volume-snapshot --volumes db-data,db-wal --every 1h",
      "  backstay schedule add check --run verify --volumes '*' --at 04:00 --time-zone UTC",
      "  backstay schedule add boot-test --run drill-vm --volumes 'vm:*' --every 7d",
      "  backstay schedule add quiet-hours --run replicate --to a1 --volumes '*' --every 1h"
          + " --window 22:00-06:00 --rate-limit 50MiB/s"
    })
final class AddScheduleCommand extends CliCommand {
  private static final Set<ScheduledRunKind> RATE_LIMITED_KINDS =
      Set.of(
          ScheduledRunKind.BACKUP,
          ScheduledRunKind.BACKUP_HASH,
          ScheduledRunKind.REPLICATE,
          ScheduledRunKind.VERIFY_SOURCE);

  private static final Set<ScheduledRunKind> ARCHIVE_KINDS =
      Set.of(ScheduledRunKind.RETAIN, ScheduledRunKind.VERIFY, ScheduledRunKind.DRILL);

  @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
  private String name;

  @Option(
      names = "--run",
      required = true,
      paramLabel = "KIND",
      description = "What to run: ${COMPLETION-CANDIDATES}.")
  private ScheduledRunKind kind;

  @Option(
      names = "--volumes",
      required = true,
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
      description =
          "For replicate: merge diffs before sending. The archive receives all snapshots, but"
              + " fewer of the other points.")
  private boolean merge;

  @Option(
      names = "--timeout",
      paramLabel = "TIME",
      description = "For drill-vm: how long to wait for each guest's agent. Default: 10m.")
  private String timeout;

  @Mixin private ConcurrencyOption concurrency;

  @Override
  public Integer call() throws Exception {
    Recurrence recurrence = timing();
    var schedule = new ScheduleSpec(name, kind, volumes, recurrence, fields(), concurrency.limit());
    ScheduleCommands.print(
        cliContext,
        cliContext.client().schedules().add(schedule, cliContext::printProgress),
        "%s of %s, %s".formatted(kind, volumes, OverdueChecker.describeRecurrence(recurrence)));
    if (recurrence instanceof Recurrence.Daily daily)
      DailyTimeParser.daylightSavingWarning(daily, cliContext.env().now())
          .ifPresent(cliContext::printProgress);
    return 0;
  }

  private Map<String, Object> fields() {
    Map<String, Object> fields = new TreeMap<>();
    if ((kind == ScheduledRunKind.REPLICATE) != (to != null))
      throw new IllegalArgumentException(
          "--to ARCHIVE is required for replicate, and is not" + " allowed for other runs");
    if (to != null) fields.put("to", to);
    if (archive != null) {
      if (!ARCHIVE_KINDS.contains(kind))
        throw new IllegalArgumentException("--archive does not apply to " + kind);
      fields.put("archive", archive);
    }
    if (merge && kind != ScheduledRunKind.REPLICATE)
      throw new IllegalArgumentException("--merge applies only to replicate");
    if (merge) fields.put("merge", true);
    if (timeout != null) {
      if (kind != ScheduledRunKind.DRILL_VM)
        throw new IllegalArgumentException("--timeout applies only to drill-vm");
      DurationParser.parse(timeout);
      fields.put("timeout", timeout);
    }
    if (rateLimit != null) {
      if (!RATE_LIMITED_KINDS.contains(kind))
        throw new IllegalArgumentException("--rate-limit does not apply to " + kind);
      RateParser.parse(rateLimit);
      fields.put("rateLimit", rateLimit);
    }
    return fields;
  }

  private Recurrence timing() {
    if ((every == null) == (at == null))
      throw new IllegalArgumentException("specify either --every or --at");
    if (every == null) return DailyTimeParser.parse(at, zone, window);
    if (zone != null && window == null)
      throw new IllegalArgumentException("--time-zone applies only to --at and --window");
    return new Recurrence.Every(
        DurationParser.parse(every), DailyTimeParser.parseWindow(window, zone));
  }
}
