package io.backstay.cli.host;

import io.backstay.cli.command.CliCommand;
import io.backstay.client.server.ServerClient;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.InvitationMisuseStore;
import io.backstay.host.join.Invitation;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code host remove}. */
@Command(
    name = "remove",
    description =
        "Remove a host and all its servers from the group. If a volume, a schedule or an open"
            + " export needs one of those servers, the command is refused and explains what to do"
            + " first. Within a minute, the other hosts close their connections to the removed host"
            + " and reject new ones. The host's data remains on its disks.",
    footer = {"  backstay host remove h2", "  backstay host remove h2 --lost"})
final class RemoveHostCommand extends CliCommand {
  @Parameters(paramLabel = "HOST", description = "Name of the host in the group.")
  private String host;

  @Option(
      names = "--lost",
      description = "Remove a host that does not answer and is permanently lost.")
  private boolean lost;

  record Result(String host, List<String> servers) {}

  @Override
  public Integer call() throws Exception {
    GroupConfigFile group = cliContext.requireRunningGroup();
    String attempted = "remove %s from the group".formatted(host);
    ServerClient servers = cliContext.client().servers();
    JoinedHost other = JoinedHost.require(cliContext, host, attempted);
    for (ServerRecord server : other.servers()) {
      requireLostOptionMatches(group, server, attempted);
      if (!lost) servers.requireUnused(server.name());
    }
    servers.removeHost(host);
    Invitation.revoke(cliContext.layout(), host);
    new InvitationMisuseStore(cliContext.layout()).remove(host);
    Result result = new Result(host, other.servers().stream().map(ServerRecord::name).toList());
    cliContext.output().printObject(result, () -> text(result));
    return 0;
  }

  /**
   * Checks that --lost is given if and only if the host is unreachable. An unreachable host may
   * still have clients, and a host that responds is not lost.
   */
  private void requireLostOptionMatches(
      GroupConfigFile group, ServerRecord server, String attempted)
      throws BackstayException, InterruptedException {
    try {
      cliContext.localGroup().connection().requireReachable(group, server);
      if (!lost) return;
      throw ErrorCode.WRONG_STATE
          .exception("%s is not lost".formatted(host))
          .attempted(attempted)
          .found("%s answers at %s".formatted(server.name(), server.address()))
          .next("backstay host remove %s, without --lost".formatted(host));
    } catch (IOException e) {
      if (lost) return;
      throw ErrorCode.UNREACHABLE
          .exception("%s does not answer".formatted(host))
          .attempted(attempted)
          .found(String.valueOf(e.getMessage()))
          .next(
              "start the host's servers: ssh %1$s backstay up; if the host is permanently lost: backstay host remove %2$s --lost"
                  .formatted(server.addressHost(), host));
    }
  }

  private static String text(Result result) {
    return "%s was removed from the group, along with %s; the data remains on the host's disks"
        .formatted(result.host(), String.join(", ", result.servers()));
  }
}
