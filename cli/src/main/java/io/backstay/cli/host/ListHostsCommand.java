package io.backstay.cli.host;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.Table;
import io.backstay.client.status.StatusClient;
import java.util.List;
import picocli.CommandLine.Command;

/** {@code host list}. */
@Command(
    name = "list",
    description =
        "List the hosts of the group with their addresses and servers, and the earliest"
            + " certificate expiry on each. Certificates are renewed six months before they expire.",
    footer = {"  backstay host list", "  backstay host list -o json"})
final class ListHostsCommand extends CliCommand {

  @Override
  public Integer call() throws Exception {
    List<StatusClient.HostSummary> hosts = cliContext.client().status().summarizeHosts();
    cliContext.output().printList(hosts, () -> text(hosts));
    return 0;
  }

  private static String text(List<StatusClient.HostSummary> hosts) {
    Table table = new Table("host", "address", "servers", "state", "certificate");
    for (StatusClient.HostSummary host : hosts)
      table.addRow(
          host.hasCatalog() ? host.host() + " (first host)" : host.host(),
          host.address(),
          String.join(", ", host.servers()),
          state(host),
          host.certificateDaysLeft().map(days -> days + " days").orElse(null));
    return table.toString();
  }

  private static String state(StatusClient.HostSummary host) {
    if (host.unreachable().isEmpty()) return "UP";
    return host.unreachable().size() == host.servers().size()
        ? "no answer"
        : "no answer: " + String.join(", ", host.unreachable());
  }
}
