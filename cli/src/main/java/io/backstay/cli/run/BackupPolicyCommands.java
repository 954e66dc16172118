package io.backstay.cli.run;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.RetentionPrinter;
import io.backstay.cli.command.YesOption;
import io.backstay.cli.terminal.Table;
import io.backstay.client.GroupClient;
import io.backstay.client.schedule.BackupPolicySpec;
import io.backstay.client.schedule.BackupPolicySummary;
import io.backstay.client.schedule.PolicySettings;
import io.backstay.client.schedule.RetentionShorthand;
import io.backstay.client.schedule.ScheduleClient;
import io.backstay.model.Names;
import io.backstay.policy.Plan;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * {@code policy add | set | list | remove}: sets up backups, copies and retention for many volumes
 * with one command. A policy is a set of schedules named after it.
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
        .addSubcommand(new Update().bindContext(cliContext))
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext));
  }

  @Command(
      name = "add",
      description = {
        "Add a policy for volumes selected by name or pattern. Volumes that are added later"
            + " are covered, too. Requires --volumes and --every.",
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

    @Mixin private BackupPolicyOptions options;

    @Override
    public Integer call() throws Exception {
      BackupPolicySpec policy = options.toSettings().toSpec(name);
      GroupClient client = cliContext.client();
      ScheduleCommands.print(
          cliContext,
          client.schedules().addPolicy(policy),
          "%s, every %s, keeps %s%s%s"
              .formatted(
                  policy.volumes(),
                  Plan.formatDuration(policy.interval()),
                  policy.keep().map(RetentionShorthand::describe).orElse("all points"),
                  policy.copies().isEmpty()
                      ? ""
                      : ", copies at " + String.join(", ", policy.copies()),
                  policy
                      .repairAfter()
                      .map(after -> ", replaces lost copies after " + Plan.formatDuration(after))
                      .orElse("")));
      if (policy.keep().isPresent())
        RetentionPrinter.print(
            cliContext,
            client.volumes().catalogRecords().keySet().stream()
                .filter(Names.selectorPattern(policy.volumes()).asMatchPredicate())
                .sorted()
                .toList());
      return 0;
    }
  }

  @Command(
      name = "set",
      description = {
        "Change a policy. Settings that you do not specify are unchanged. Even without options, its retention is extended to archives that were added later.",
        "New retention needs confirmation. If it replaces earlier retention, the points that were kept until now remain for 7 more days. Otherwise, it removes points at its first daily run."
      },
      footer = {
        "  backstay policy set vms --every 30m",
        "  backstay policy set vms --keep 30d,12m --copies a1,offsite"
      })
  static final class Update extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the policy.")
    private String name;

    @Mixin private BackupPolicyOptions options;

    @Mixin private YesOption yes;

    @Override
    public Integer call() throws Exception {
      PolicySettings change = options.toSettings();
      ScheduleClient schedules = cliContext.client().schedules();
      ScheduleClient.PolicyPreview preview = schedules.previewPolicyChange(name, change);
      if (preview.newRetention().isPresent() && !yes.isSet())
        new ConfirmationPrompt(cliContext)
            .confirmRetention(name + " " + preview.newRetention().get());
      ScheduleCommands.print(
          cliContext, schedules.replacePolicy(preview.policy(), preview.signing()), "changed");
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
