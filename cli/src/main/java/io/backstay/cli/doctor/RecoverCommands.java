package io.backstay.cli.doctor;

import io.backstay.cli.command.Confirmation;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.command.VolumeCommand;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.connection.Failure;
import io.backstay.client.recovery.RecoveryClient;
import io.backstay.client.recovery.RecoveryOutline;
import io.backstay.workflow.recovery.RecoverWorkflow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code recover plan | run | list | approve | refuse}. */
@Command(
    name = "recover",
    description = "Repair what 'backstay doctor' finds.",
    footer = {"  backstay recover plan", "  backstay recover run"})
public final class RecoverCommands {
  private RecoverCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new RecoverCommands())
        .addSubcommand(new Plan().in(shell))
        .addSubcommand(new RunRecoveryCommand().in(shell))
        .addSubcommand(new Open().in(shell))
        .addSubcommand(new Approve().in(shell))
        .addSubcommand(new Refuse().in(shell));
  }

  @Command(
      name = "plan",
      description = {
        "Show what 'recover run' would do, in order, and what would be lost. Changes nothing.",
        "",
        "Exit codes: 0 nothing to do, 10 recovery steps are needed."
      },
      footer = {"  backstay recover plan", "  backstay recover plan vol0"})
  static final class Plan extends ShellCommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "0..1",
        description = "Check only this volume and the servers. Default: the whole group.")
    private Optional<String> volume = Optional.empty();

    @Override
    public Integer call() throws Exception {
      RecoveryOutline outline =
          RecoveryOutline.of(shell.localGroup().diagnose(volume).report(shell.chosenDirectory()));
      shell.output().object(outline, () -> text(outline.steps()));
      return outline.steps().isEmpty() ? 0 : Failure.EXIT_FINDINGS;
    }

    static String text(List<RecoveryOutline.Step> steps) {
      if (steps.isEmpty()) return "nothing to do";
      List<String> lines = new ArrayList<>();
      for (RecoveryOutline.Step step : steps) {
        lines.add("%d. %s: %s".formatted(steps.indexOf(step) + 1, step.what(), step.way()));
        lines.add("   because " + Quantity.times(step.finding()));
        step.first().ifPresent(first -> lines.add("   by hand: " + first));
        lines.add("   as with: " + step.command().orElse("no command helps"));
        lines.add("   loses:   " + step.loses().map(Quantity::times).orElse("nothing"));
        if (step.needsApproval()) lines.add("   asks you first");
      }
      lines.add("to run this plan: backstay recover run");
      return String.join("\n", lines);
    }
  }

  @Command(
      name = "list",
      description = "Show the running recoveries and the approvals they are waiting for.",
      footer = "  backstay recover list")
  static final class Open extends ShellCommand {

    @Override
    public Integer call() throws Exception {
      List<RecoveryClient.Recovery> open = shell.client().recoveries().list();
      shell.output().list(open, () -> text(open));
      return 0;
    }

    private static String text(List<RecoveryClient.Recovery> open) {
      if (open.isEmpty()) return "no recovery is running";
      Table table = new Table("volume", "started", "waits for you", "would lose");
      for (RecoveryClient.Recovery one : open)
        table.row(
            one.volume(),
            Quantity.time(one.started()),
            one.finding().map(_ -> "backstay recover approve " + one.volume()).orElse(null),
            one.loses().orElse(null));
      return table.toString();
    }
  }

  @Command(
      name = "approve",
      description =
          "Accept the data loss that a recovery would cause, so that the recovery can"
              + " continue. Shows what would be lost and asks you to type the volume's name.",
      footer = "  backstay recover approve vol0")
  static final class Approve extends VolumeCommand {
    @Option(names = "--yes", description = "Do not ask for confirmation.")
    private boolean yes;

    @Override
    public Integer call() throws Exception {
      RecoveryClient recoveries = shell.client().recoveries();
      RecoverWorkflow.Question question = recoveries.asked(volume);
      if (!yes) {
        shell.output().say(question.finding());
        new Confirmation(shell).ask(volume, question.loses());
      }
      print(
          recoveries.approve(question),
          _ -> "the recovery is resuming; to follow it: backstay run wait recover/" + volume);
      return 0;
    }
  }

  @Command(
      name = "refuse",
      description =
          "Reject the data loss that a recovery would cause. This stops the" + " recovery.",
      footer = "  backstay recover refuse vol0")
  static final class Refuse extends VolumeCommand {

    @Override
    public Integer call() throws Exception {
      RecoveryClient recoveries = shell.client().recoveries();
      print(
          recoveries.refuse(recoveries.asked(volume)),
          _ -> "the recovery of %s is stopping; no data was lost".formatted(volume));
      return 0;
    }
  }
}
