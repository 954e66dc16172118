package io.backstay.cli.host;

import io.backstay.cli.command.Shell;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code host list | invite | set | upgrade | remove}. */
@Command(
    name = "host",
    description = "List, invite, change, upgrade or remove the hosts of the group.",
    footer = {
      "  backstay host list",
      "  backstay host invite h2",
      "  backstay host set h2 --address 10.0.0.2",
      "  backstay host upgrade",
      "  backstay host remove h2"
    })
public final class HostCommands {
  private HostCommands() {}

  public static CommandLine createCommandLine(Shell shell) {
    return new CommandLine(new HostCommands())
        .addSubcommand(new ListHostsCommand().withShell(shell))
        .addSubcommand(new InviteHostCommand().withShell(shell))
        .addSubcommand(new SetHostCommand().withShell(shell))
        .addSubcommand(new UpgradeHostCommand().withShell(shell))
        .addSubcommand(new RemoveHostCommand().withShell(shell));
  }
}
