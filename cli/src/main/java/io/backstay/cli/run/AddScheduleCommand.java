package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.client.schedule.DailyTimeParser;
import io.backstay.client.schedule.ScheduleSpec;
import io.backstay.model.ScheduleRecord.Recurrence;
import io.backstay.policy.OverdueChecker;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code schedule add}. */
@Command(
    name = "add",
    description =
        "Start runs automatically. A volume whose last run is still in progress is skipped;"
            + " the others are not held up. After an outage, the last missed run is started to"
            + " catch up. Requires --run, --volumes, and either --every or --at.",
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

  @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
  private String name;

  @Mixin private ScheduleOptions options;

  @Override
  public Integer call() throws Exception {
    ScheduleSpec schedule = options.toSettings().toSpec(name);
    ScheduleCommands.print(
        cliContext,
        cliContext.client().schedules().add(schedule, cliContext::printProgress),
        "%s of %s, %s"
            .formatted(
                schedule.kind(),
                schedule.volumes(),
                OverdueChecker.describeRecurrence(schedule.when())));
    if (schedule.when() instanceof Recurrence.Daily daily)
      DailyTimeParser.daylightSavingWarning(daily, cliContext.env().now())
          .ifPresent(cliContext::printProgress);
    return 0;
  }
}
