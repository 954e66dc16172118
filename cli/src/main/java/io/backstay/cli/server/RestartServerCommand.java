package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.client.GroupClient;
import io.backstay.client.server.NbdOutageImpact;
import io.backstay.client.status.StatusReport;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.Version;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server restart}. */
@Command(
    name = "restart",
    description =
        "Restart servers on this host, one at a time. By default, restarts the servers whose"
            + " version differs from this command's, for example after an upgrade. Running"
            + " operations resume afterwards, and attached volumes only pause. Other NBD clients are"
            + " disconnected for a few seconds, so the command asks for confirmation if any are"
            + " connected.",
    footer = {"  backstay server restart", "  backstay server restart a0 a1"})
public final class RestartServerCommand extends CliCommand {
  @Parameters(arity = "0..*", paramLabel = "NAME", description = "Names of the servers.")
  private List<String> names = List.of();

  @Option(
      names = "--yes",
      description =
          "Do not ask for confirmation, even if clients will be disconnected for a few seconds.")
  private boolean yes;

  /**
   * @param software the version that the servers now run
   */
  record Result(List<String> servers, String software) {}

  @Override
  public Integer call() throws Exception {
    LocalGroup group = cliContext.localGroup();
    GroupConfigFile file = group.requireRunning();
    GroupClient client = group.client(file);
    List<String> wanted =
        names.isEmpty()
            ? outdatedLocalServers(client.status().reportRequiringVolumeList(), file)
            : names;
    for (String name : wanted) requireLocal(file, name);
    if (!yes) confirmRestart(cliContext, file, wanted);
    group.controller().restartServers(wanted, group.connection(), cliContext::printProgress);
    print(new Result(wanted, Version.fullVersion()), RestartServerCommand::text);
    return 0;
  }

  /** The reachable servers whose build differs from that of this process. */
  public static List<String> outdatedServers(StatusReport report) {
    return report.servers().stream()
        .filter(server ->
            server.software().filter(version -> !version.equals(Version.fullVersion())).isPresent())
        .map(StatusReport.Server::name)
        .toList();
  }

  /** The outdated servers on this host. Servers on other hosts cannot be restarted from here. */
  public static List<String> outdatedLocalServers(StatusReport report, GroupConfigFile group) {
    return outdatedServers(report).stream().filter(group::hasLocalServer).toList();
  }

  /** Asks for confirmation if restarting these local servers would disconnect clients. */
  public static void confirmRestart(CliContext cliContext, GroupConfigFile file, List<String> names)
      throws BackstayException, IOException, InterruptedException {
    List<ServerRecord> records =
        file.servers().stream().filter(server -> names.contains(server.name())).toList();
    new ConfirmationPrompt(cliContext)
        .confirmClientDisconnect(
            cliContext
                .client()
                .servers()
                .nbdOutageImpact(records, NbdOutageImpact.OutageKind.RESTART),
            "restart " + String.join(", ", names));
  }

  static void requireLocal(GroupConfigFile file, String name) throws BackstayException {
    if (file.hasLocalServer(name)) return;
    throw ErrorCode.UNKNOWN_SERVER
        .exception("there is no server '%s' on this host".formatted(name))
        .attempted("restart " + name)
        .found(String.join(", ", file.servers().stream().map(ServerRecord::name).toList()))
        .next("to see all servers: backstay server list");
  }

  private static String text(Result result) {
    return result.servers.isEmpty()
        ? "nothing to restart: all servers are running " + result.software
        : "restarted: %s; they run %s"
            .formatted(String.join(", ", result.servers), result.software);
  }
}
