package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.ShellCommand;
import io.backstay.command.UsedDisks;
import io.backstay.group.GroupFile;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.ServerRecord;
import io.backstay.status.StatusReport;
import io.backstay.supervisor.Group;
import io.backstay.terminal.Version;
import io.backstay.wire.Servers;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code server restart}. */
@Command(
    name = "restart",
    description =
        "Restart servers of this machine, one after the other. Default: those that still run "
            + "another version than this command, such as after an upgrade. Running operations "
            + "continue afterwards. Clients of a storage or an archive lose their connection for "
            + "some seconds, so the command asks first if there are any.",
    footer = {"  backstay server restart", "  backstay server restart a0 a1"})
public final class RestartServerCommand extends ShellCommand {
  @Parameters(arity = "0..*", paramLabel = "NAME", description = "Names of the servers.")
  private List<String> names = List.of();

  @Option(
      names = "--yes",
      description = "Do not ask, even if clients lose their connection for some seconds.")
  private boolean yes;

  /**
   * @param software version that they run now
   */
  record Restarted(List<String> servers, String software) {}

  @Override
  public Integer call() throws Exception {
    GroupFile file = shell.group();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(file);
      List<String> wanted =
          names.isEmpty() ? outdatedHere(ListVolumes.survey(connection, file), file) : names;
      for (String name : wanted) requireHere(file, name);
      List<ServerRecord> records =
          file.servers().stream().filter(one -> wanted.contains(one.name())).toList();
      if (!yes)
        UsedDisks.at(servers, records).release(shell, "restart " + String.join(", ", wanted));
      new Group(shell.layout(), shell.launch(), shell.time())
          .restart(wanted, connection, message -> shell.output().say("backstay: " + message));
      Restarted restarted = new Restarted(wanted, Version.software());
      shell.output().object(restarted, () -> text(restarted));
      return 0;
    }
  }

  /** Servers that answered and run another build than this process. */
  static List<String> outdated(StatusReport report) {
    return report.servers().stream()
        .filter(
            server -> server.software().filter(its -> !its.equals(Version.software())).isPresent())
        .map(StatusReport.Server::name)
        .toList();
  }

  /** Those of them that run on this host: only they can be restarted from here. */
  static List<String> outdatedHere(StatusReport report, GroupFile group) {
    return outdated(report).stream().filter(group::has).toList();
  }

  private static void requireHere(GroupFile file, String name) throws RefusedException {
    if (file.has(name)) return;
    throw new RefusedException(
        Refusal.of(RefusalCode.UNKNOWN_SERVER, "there is no server '%s' here".formatted(name))
            .attempted("restart " + name)
            .found(String.join(", ", file.servers().stream().map(ServerRecord::name).toList()))
            .next("backstay server list shows all servers"));
  }

  private static String text(Restarted restarted) {
    return restarted.servers.isEmpty()
        ? "nothing to restart: all servers run " + restarted.software
        : "restarted: %s; they run %s"
            .formatted(String.join(", ", restarted.servers), restarted.software);
  }
}
