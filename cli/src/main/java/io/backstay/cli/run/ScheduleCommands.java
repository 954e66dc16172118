package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.LocalTimeFormat;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.client.schedule.ScheduleSettings;
import io.backstay.client.settings.Settings;
import io.backstay.model.BackstayException;
import java.io.IOException;
import java.time.Instant;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code schedule add | set | list | pause | resume | trigger | backfill | remove}. */
@Command(
    name = "schedule",
    description = "Start runs automatically, for one volume or many.",
    footer = {
      "  backstay schedule add offsite --run replicate --to a1 --volumes 'db-*' --every 1h",
      "  backstay schedule list"
    })
public final class ScheduleCommands {
  private ScheduleCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new ScheduleCommands())
        .addSubcommand(new AddScheduleCommand().bindContext(cliContext))
        .addSubcommand(new Update().bindContext(cliContext))
        .addSubcommand(new ListSchedulesCommand().bindContext(cliContext))
        .addSubcommand(new Pause().bindContext(cliContext))
        .addSubcommand(new Resume().bindContext(cliContext))
        .addSubcommand(new Trigger().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new Backfill().bindContext(cliContext));
  }

  static void print(CliContext cliContext, ScheduleClient.ChangeResult changed, String words) {
    String later =
        changed
            .waitsFor()
            .map(reason -> "\nthis takes effect as soon as Temporal is back: " + reason)
            .orElse("");
    cliContext.output().printObject(changed, () -> changed.schedule() + ": " + words + later);
  }

  abstract static class ScheduleChangeCommand extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
    String name;

    abstract ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException;

    @Override
    public Integer call() throws Exception {
      ScheduleClient.ChangeResult changed = change(cliContext.client().schedules());
      ScheduleCommands.print(cliContext, changed, changed.change());
      return 0;
    }
  }

  @Command(
      name = "set",
      description =
          "Change a schedule. Settings that you do not specify are unchanged; the value 'none' removes an optional one.",
      footer = {
        "  backstay schedule set offsite --every 30m",
        "  backstay schedule set nightly --at 01:00 --rate-limit none"
      })
  static final class Update extends ScheduleChangeCommand {
    @Mixin private ScheduleOptions options;

    @Override
    ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException {
      ScheduleSettings change = options.toSettings();
      if (Settings.isEmpty(change))
        throw new IllegalArgumentException("nothing to change: specify at least one option");
      return schedules.update(name, change, cliContext::printProgress);
    }
  }

  @Command(
      name = "pause",
      description = "Pause a schedule. No runs start until you use 'schedule resume'.",
      footer = "  backstay schedule pause offsite")
  static final class Pause extends ScheduleChangeCommand {
    @Override
    ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException {
      return schedules.pause(name);
    }
  }

  @Command(
      name = "resume",
      description = "Continue after a pause.",
      footer = "  backstay schedule resume offsite")
  static final class Resume extends ScheduleChangeCommand {
    @Override
    ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException {
      return schedules.resume(name);
    }
  }

  @Command(
      name = "trigger",
      description = "Run a schedule now. Volumes whose last run is still in progress are skipped.",
      footer = "  backstay schedule trigger offsite")
  static final class Trigger extends ScheduleChangeCommand {
    @Override
    ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException {
      return schedules.trigger(name);
    }
  }

  @Command(
      name = "remove",
      description = "Delete the schedule. The points and copies created by its runs are kept.",
      footer = "  backstay schedule remove offsite")
  static final class Remove extends ScheduleChangeCommand {
    @Override
    ScheduleClient.ChangeResult change(ScheduleClient schedules)
        throws BackstayException, IOException, InterruptedException {
      return schedules.remove(name);
    }
  }

  @Command(
      name = "backfill",
      description = "Catch up on the runs missed in a period. They run one at a time.",
      footer = "  backstay schedule backfill nightly --since 2026-12-18 --until '2026-12-20 08:00'")
  static final class Backfill extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the schedule.")
    private String name;

    @Option(
        names = "--since",
        required = true,
        paramLabel = "TIME",
        description = "Start of the period.")
    private String since;

    @Option(
        names = "--until",
        required = true,
        paramLabel = "TIME",
        description = "End of the period.")
    private String until;

    @Override
    public Integer call() throws Exception {
      LocalTimeFormat clock = LocalTimeFormat.systemDefault();
      Instant begin = clock.parse(since, cliContext.env().now());
      Instant end = clock.parse(until, cliContext.env().now());
      ScheduleCommands.print(
          cliContext,
          cliContext.client().schedules().backfill(name, begin, end),
          "starting the missed runs");
      return 0;
    }
  }
}
