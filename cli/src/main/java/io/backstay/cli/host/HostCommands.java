package io.backstay.cli.host;

import io.backstay.cli.command.CliContext;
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

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new HostCommands())
        .addSubcommand(new ListHostsCommand().bindContext(cliContext))
        .addSubcommand(new InviteHostCommand().bindContext(cliContext))
        .addSubcommand(new SetHostAddressCommand().bindContext(cliContext))
        .addSubcommand(new UpgradeHostCommand().bindContext(cliContext))
        .addSubcommand(new RemoveHostCommand().bindContext(cliContext));
  }
}
