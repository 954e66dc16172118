package io.backstay.cli.tool;

import io.backstay.cli.command.CliContext;
import io.backstay.cli.convert.ApplyWdiffCommand;
import io.backstay.cli.convert.ConvertCommand;
import io.backstay.cli.convert.MergeWdiffCommand;
import io.backstay.cli.convert.WlogToWdiffCommand;
import io.backstay.cli.inspect.InspectCommand;
import io.backstay.cli.manual.CompletionCommand;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code tool inspect | wlog-to-wdiff | merge-wdiff | apply-wdiff | convert | completion}. */
@Command(
    name = "tool",
    description = "Work with wlog and wdiff files, or set up shell completion. Needs no group.",
    footer = {
      "  backstay tool inspect /srv/vol0.log",
      "  backstay tool wlog-to-wdiff vol0.wlog vol0.wdiff"
    })
public final class ToolCommands {
  private ToolCommands() {}

  public static CommandLine createCommandLine(
      CliContext cliContext, Supplier<CommandLine> allCommands) {
    return new CommandLine(new ToolCommands())
        .addSubcommand(new InspectCommand().bindContext(cliContext))
        .addSubcommand(new WlogToWdiffCommand().bindContext(cliContext))
        .addSubcommand(new MergeWdiffCommand().bindContext(cliContext))
        .addSubcommand(new ApplyWdiffCommand().bindContext(cliContext))
        .addSubcommand(new ConvertCommand().bindContext(cliContext))
        .addSubcommand(new CompletionCommand(cliContext, allCommands));
  }
}
