package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConcurrencyOption;
import io.backstay.cli.command.RetentionPrinter;
import io.backstay.cli.terminal.DailyTimeParser;
import io.backstay.cli.terminal.Table;
import io.backstay.client.GroupClient;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.BackupPolicySummary;
import io.backstay.client.schedule.RetentionShorthand;
import io.backstay.model.Names;
import io.backstay.model.RetentionPolicy;
import io.backstay.policy.Plan;
import io.backstay.workflow.core.DurationParser;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code policy add | list | remove}: sets up backups, copies and retention for many volumes with
 * one command. A policy is a set of schedules named after it.
 */
@Command(
    name = "policy",
    description =
        "Apply one backup policy to many volumes, including those added later: how often to"
            + " back up, how long to keep points, and where to store a second copy.",
    footer = {
      "  backstay policy add vms --volumes 'vm*' --every 1h --keep 14d,12m --copy a1",
      "  backstay policy list"
    })
public final class BackupPolicyCommands {

  private BackupPolicyCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new BackupPolicyCommands())
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext));
  }

  @Command(
      name = "add",
      description = {
        "Add a policy for volumes selected by name or pattern. Volumes that are added later"
            + " are covered, too.",
        "A volume with no points gets a full backup first. Plain volumes then get a new point"
            + " at each interval. Logged volumes are backed up continuously, regardless of the"
            + " interval."
      },
      footer = {
        "  backstay policy add vms --volumes 'vm*' --every 1h --keep 14d,12m --copy a1",
        "  backstay policy add all --volumes '*' --every 1d --keep 30d --repair"
      })
  static final class Add extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the policy.")
    private String name;

    @Option(
        names = "--volumes",
        required = true,
        paramLabel = "NAMES",
        description =
            "Volumes, separated by commas. '*' matches any characters; vm:NAME selects a virtual machine.")
    private String volumes;

    @Option(
        names = "--every",
        required = true,
        paramLabel = "TIME",
        description = "Back up at this interval: 1h, 1d.")
    private String every;

    @Option(
        names = "--keep",
        paramLabel = "LIST",
        description =
            "How long to keep points, such as 14d,12m: one point for each of the last 14 days"
                + " and 12 months. The units h, d, w, m and y mean hours, days, weeks, months and"
                + " years. All points of the last 2 days are kept as well. Applies to every copy"
                + " that has no retention policy of its own. Default: all points are kept.")
    private String keep;

    @Option(
        names = "--copy",
        split = ",",
        paramLabel = "SERVER",
        description = "Archives and buckets that receive a copy of each point.")
    private List<String> copies = List.of();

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
        description = "Like --repair, but after this time, such as 10m or 1d.")
    private String repairAfter;

    @Mixin private ConcurrencyOption concurrency;

    @Override
    public Integer call() throws Exception {
      Optional<RetentionPolicy> kept =
          Optional.ofNullable(keep)
              .map(text -> RetentionShorthand.parse(text, DailyTimeParser.parseZone(zone)));
      Optional<Duration> delay =
          Optional.ofNullable(repairAfter)
              .map(DurationParser::parse)
              .or(() -> Optional.of(BackupPolicySpec.REPAIR_AFTER_DEFAULT).filter(_ -> repair));
      var policy =
          new BackupPolicySpec(
              name, volumes, DurationParser.parse(every), kept, copies, concurrency.limit(), delay);
      GroupClient client = cliContext.client();
      ScheduleCommands.print(
          cliContext,
          client.schedules().addPolicy(policy),
          "%s, every %s, keeps %s%s%s"
              .formatted(
                  volumes,
                  every,
                  kept.map(RetentionShorthand::describe).orElse("all points"),
                  copies.isEmpty() ? "" : ", copies at " + String.join(", ", copies),
                  delay
                      .map(after -> ", replaces lost copies after " + Plan.formatDuration(after))
                      .orElse("")));
      if (kept.isPresent())
        RetentionPrinter.print(
            cliContext,
            client.volumes().catalogRecords().keySet().stream()
                .filter(Names.selectorPattern(volumes).asMatchPredicate())
                .sorted()
                .toList());
      return 0;
    }
  }

  @Command(
      name = "list",
      description =
          "List policies and the volumes that they currently cover. 'backstay schedule list'"
              + " shows when their runs start, and how the last ones ended.",
      footer = "  backstay policy list")
  static final class ListAll extends CliCommand {

    @Override
    public Integer call() throws Exception {
      List<BackupPolicySummary> rows = cliContext.client().schedules().listBackupPolicies();
      cliContext.output().printList(rows, () -> table(rows));
      return 0;
    }

    private static String table(List<BackupPolicySummary> rows) {
      if (rows.isEmpty()) return "no policies; for examples, see: backstay policy add --help";
      Table table =
          new Table("policy", "volumes", "covers now", "when", "keeps", "copies", "repair after");
      for (BackupPolicySummary row : rows)
        table.addRow(
            row.policy(),
            row.volumes(),
            row.covers().size() == 1 ? "1 volume" : row.covers().size() + " volumes",
            row.when(),
            row.keep().orElse("all points"),
            row.copies().isEmpty() ? null : String.join(", ", row.copies()),
            row.repairAfter().orElse(null));
      return table.toString();
    }
  }

  @Command(
      name = "remove",
      description =
          "Remove a policy. The volumes, their points and their copies are kept. The policy"
              + " no longer backs up the volumes or removes their old points.",
      footer = "  backstay policy remove vms")
  static final class Remove extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the policy.")
    private String name;

    @Override
    public Integer call() throws Exception {
      ScheduleCommands.print(
          cliContext, cliContext.client().schedules().removePolicy(name), "removed");
      return 0;
    }
  }
}
