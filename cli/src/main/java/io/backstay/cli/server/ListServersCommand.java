package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.StatusClient;
import io.backstay.client.status.StatusReport;
import io.backstay.model.Names;
import io.backstay.model.ServerRecord;
import java.util.List;
import picocli.CommandLine.Command;

/** {@code server list}. */
@Command(
    name = "list",
    description =
        "List each server's host, labels, address and state, when it last answered, and the volumes that depend on"
            + " it. A volume depends on its storage server, its proxies and the archives that store"
            + " it. Exit code 3: a server did not answer.",
    footer = {"  backstay server list", "  backstay server list -o json"})
public final class ListServersCommand extends CliCommand {
  @Override
  public Integer call() throws Exception {
    return print(
        cliContext.client().status().summarizeServers(),
        ListServersCommand::text,
        "list the servers");
  }

  static String text(List<StatusClient.ServerSummary> servers) {
    Table table =
        new Table("server", "role", "host", "labels", "address", "state", "last seen", "volumes");
    for (StatusClient.ServerSummary server : servers)
      table.addRow(
          server.name(),
          server.role().externalName(),
          server.host(),
          server.labels().isEmpty() ? null : ServerRecord.formatLabels(server.labels()),
          server.address(),
          server.state(),
          server.state() == StatusReport.ProcessState.UP
              ? "now"
              : server.lastSeen().map(UnitFormat::time).orElse(null),
          server.volumes().isEmpty() ? null : Names.formatFirstFew(server.volumes()));
    return table.toString();
  }
}
