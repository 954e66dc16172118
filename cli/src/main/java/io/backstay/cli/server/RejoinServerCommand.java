package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.client.server.ServerClient;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code server rejoin}. */
@Command(
    name = "rejoin",
    description =
        "Reconnect an archive whose data has diverged from the rest of the group, for example"
            + " during a recovery rehearsal. Nothing is deleted: the archive's points are"
            + " quarantined under names such as vol0~3f2a9c01, which you can use to restore them.",
    footer = "  backstay server rejoin a1")
public final class RejoinServerCommand extends CliCommand {
  @Parameters(paramLabel = "NAME", description = "Name of the server.")
  private String server;

  @Override
  public Integer call() throws Exception {
    print(cliContext.client().servers().rejoinDivergedServer(server), RejoinServerCommand::text);
    return 0;
  }

  private static String text(ServerClient.RejoinResult done) {
    return "%s has rejoined the group (history %s). Its diverged data (history %s) is quarantined; next: backstay recover run"
        .formatted(done.server(), done.history(), done.left());
  }
}
