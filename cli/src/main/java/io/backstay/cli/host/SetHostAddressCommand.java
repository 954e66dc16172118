package io.backstay.cli.host;

import io.backstay.cli.command.CliCommand;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.net.HostPort;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code host set}. */
@Command(
    name = "set",
    description =
        "Change the address that other hosts use to reach this host. This host's servers keep"
            + " their ports, and storage servers, proxies and archives do not need to be restarted."
            + " The servers must already be reachable at the new address. If this is the first"
            + " host, the other hosts reconnect to it within a minute.",
    footer = "  backstay host set h2 --address 10.0.0.2")
final class SetHostAddressCommand extends CliCommand {
  @Parameters(paramLabel = "HOST", description = "Name of the host in the group.")
  private String host;

  @Option(
      names = "--address",
      required = true,
      paramLabel = "ADDRESS",
      description = "The host's new name or IP address.")
  private String address;

  record Result(String host, String address, List<String> servers) {}

  @Override
  public Integer call() throws Exception {
    GroupConfigFile group = cliContext.requireRunningGroup();
    HostNetworkConfig.requireValidName(address);
    String attempted = "use %s at %s".formatted(host, address);
    if (group.isFirstHost() && host.equals(group.host())) return announce(group, attempted);
    JoinedHost other = JoinedHost.require(cliContext, host, attempted);
    List<ServerRecord> moved = new ArrayList<>();
    for (ServerRecord server : other.servers())
      moved.add(
          server.withAddress(
              new HostPort(address, GroupConfigFile.parsePort(server.address())).toString()));
    for (ServerRecord server : moved) requireReachable(group, server, attempted);
    for (ServerRecord server : moved) cliContext.client().servers().updateAddress(server);
    print(moved);
    return 0;
  }

  /** Announces this host's new address, because the other hosts know only the old one. */
  private int announce(GroupConfigFile group, String attempted)
      throws IOException, InterruptedException, BackstayException {
    boolean listens =
        group
            .hosts()
            .filter(hosts -> hosts.listen().equals(HostNetworkConfig.WILDCARD_ADDRESS))
            .isPresent();
    if (!listens)
      throw ErrorCode.WRONG_STATE
          .exception("the servers do not listen on all addresses")
          .attempted(attempted)
          .next("backstay down; then: backstay up --address %s".formatted(address));
    HostNetworkConfig.requireUsableAddress(address, HostNetworkConfig.WILDCARD_ADDRESS);
    LocalGroup local = cliContext.localGroup();
    print(
        local
            .controller()
            .announceAddress(address, local.connection(), cliContext::printProgress)
            .servers());
    return 0;
  }

  private void print(List<ServerRecord> moved) {
    Result result = new Result(host, address, moved.stream().map(ServerRecord::name).toList());
    print(
        result,
        _ ->
            "%s is now reachable at %s (servers: %s)"
                .formatted(host, address, String.join(", ", result.servers())));
  }

  /** Also checks the certificate, to verify that the expected server is at this address. */
  private void requireReachable(GroupConfigFile group, ServerRecord server, String attempted)
      throws BackstayException, InterruptedException {
    try {
      cliContext.localGroup().connection().requireReachable(group, server);
    } catch (IOException e) {
      throw ErrorCode.UNREACHABLE
          .exception("%s does not answer at the new address".formatted(server.name()))
          .attempted(attempted)
          .found(String.valueOf(e.getMessage()))
          .next("first assign the new address to the host, then start its servers: backstay up");
    }
  }
}
