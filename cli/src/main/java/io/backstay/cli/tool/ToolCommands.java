package io.backstay.cli.tool;

import io.backstay.cli.command.Shell;
import io.backstay.cli.convert.ApplyWdiffCommand;
import io.backstay.cli.convert.MergeWdiffCommand;
import io.backstay.cli.convert.WlogToWdiffCommand;
import io.backstay.cli.inspect.InspectCommand;
import io.backstay.cli.manual.CompletionCommand;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code tool inspect | wlog-to-wdiff | merge-wdiff | apply-wdiff | completion}. */
@Command(
    name = "tool",
    description = "Work with wlog and wdiff files, or set up shell completion. Needs no group.",
    footer = {
      "  backstay tool inspect /srv/vol0.log",
      "  backstay tool wlog-to-wdiff vol0.wlog vol0.wdiff"
    })
public final class ToolCommands {
  private ToolCommands() {}

  public static CommandLine createCommandLine(Shell shell, Supplier<CommandLine> allCommands) {
    return new CommandLine(new ToolCommands())
        .addSubcommand(new InspectCommand().withShell(shell))
        .addSubcommand(new WlogToWdiffCommand().withShell(shell))
        .addSubcommand(new MergeWdiffCommand().withShell(shell))
        .addSubcommand(new ApplyWdiffCommand().withShell(shell))
        .addSubcommand(new CompletionCommand(shell, allCommands));
  }
}
