package io.backstay.cli.group;

import io.backstay.cli.command.CliContext;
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

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new GroupCommands())
        .addSubcommand(new AuditLogCommand().bindContext(cliContext))
        .addSubcommand(OperatorCommands.createCommandLine(cliContext))
        .addSubcommand(TokenCommands.createCommandLine(cliContext));
  }
}
