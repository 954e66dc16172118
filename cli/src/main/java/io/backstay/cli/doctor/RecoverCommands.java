package io.backstay.cli.doctor;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.CommandError;
import io.backstay.client.recovery.RecoveryPreview;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code recover plan | run}. */
@Command(
    name = "recover",
    description = "Repair what 'backstay doctor' finds. Asks before any step that loses data.",
    footer = {"  backstay recover plan", "  backstay recover run"})
public final class RecoverCommands {
  private RecoverCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new RecoverCommands())
        .addSubcommand(new Plan().bindContext(cliContext))
        .addSubcommand(new RunRecoveryCommand().bindContext(cliContext));
  }

  @Command(
      name = "plan",
      description = {
        "Show what 'recover run' would do, in order, and what would be lost. Changes nothing.",
        "",
        "Exit codes: 0 nothing to do, 10 recovery steps are needed."
      },
      footer = {"  backstay recover plan", "  backstay recover plan vol0"})
  static final class Plan extends CliCommand {
    @Parameters(
        paramLabel = "NAME",
        arity = "0..1",
        description = "Check only this volume and the servers. Default: the whole group.")
    private Optional<String> volume = Optional.empty();

    @Override
    public Integer call() throws Exception {
      RecoveryPreview outline =
          RecoveryPreview.of(
              cliContext.localGroup().diagnose(volume).toReport(cliContext.directoryOption()));
      cliContext.output().printObject(outline, () -> text(outline.steps()));
      return outline.steps().isEmpty() ? 0 : CommandError.EXIT_FINDINGS;
    }

    static String text(List<RecoveryPreview.Step> steps) {
      if (steps.isEmpty()) return "nothing to do";
      List<String> lines = new ArrayList<>();
      for (RecoveryPreview.Step step : steps) {
        lines.add("%d. %s: %s".formatted(steps.indexOf(step) + 1, step.what(), step.remedy()));
        lines.add("   because " + UnitFormat.localizeTimes(step.finding()));
        step.first().ifPresent(first -> lines.add("   by hand: " + first));
        lines.add("   as with: " + step.command().orElse("no command helps"));
        lines.add("   loses:   " + step.loses().map(UnitFormat::localizeTimes).orElse("nothing"));
        if (step.needsApproval()) lines.add("   asks you first");
      }
      lines.add("to run this plan: backstay recover run");
      return String.join("\n", lines);
    }
  }
}
