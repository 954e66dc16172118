package io.backstay.cli.group;

import io.backstay.cli.command.Shell;
import io.backstay.cli.console.TokenCommands;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code group log | operator | token}. */
@Command(
    name = "group",
    description = "Manage the group's operators and tokens, and show who ran which command.",
    footer = {
      "  backstay group log",
      "  backstay group operator list",
      "  backstay group token add --name grafana"
    })
public final class GroupCommands {
  private GroupCommands() {}

  public static CommandLine createCommandLine(Shell shell) {
    return new CommandLine(new GroupCommands())
        .addSubcommand(new LogCommand().withShell(shell))
        .addSubcommand(OperatorCommands.createCommandLine(shell))
        .addSubcommand(TokenCommands.createCommandLine(shell));
  }
}
