package io.backstay.cli.server;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.RoleProcess;
import io.backstay.device.OwnDirectory;
import io.backstay.host.LocalGroup;
import io.backstay.host.connection.HostReporter;
import io.backstay.host.failure.SimulatedFailures;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Layout;
import io.backstay.host.group.ServerDirectory;
import io.backstay.host.join.Admission;
import io.backstay.host.join.Upkeep;
import io.backstay.host.supervisor.LostCatalog;
import io.backstay.host.supervisor.Supervisor;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.seam.PeriodicTask;
import io.backstay.seam.Time;
import io.backstay.server.ServerConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code server run} and the hidden commands that {@code up} starts. Also registers the other
 * server commands.
 */
@Command(
    name = "server",
    description = "List, label, restart, drain, remove or run servers.",
    footer = {
      "  backstay server list",
      "  backstay server set a0 --location rack=r1",
      "  backstay server drain a0 --to a1",
      "  backstay server run --config /etc/backstay/a0.json"
    })
public final class ServerCommands {
  private ServerCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new ServerCommands())
        .addSubcommand(new ListServersCommand().in(shell))
        .addSubcommand(new SetServerCommand().in(shell))
        .addSubcommand(new RestartServerCommand().in(shell))
        .addSubcommand(new DrainServerCommand().in(shell))
        .addSubcommand(new RemoveServerCommand().in(shell))
        .addSubcommand(new RejoinServerCommand().in(shell))
        .addSubcommand(new Run().in(shell))
        .addSubcommand(new Admit().in(shell))
        .addSubcommand(new KeepUp().in(shell))
        .addSubcommand(new Supervise().in(shell));
  }

  @Command(
      name = "run",
      description =
          "Run one server until SIGTERM, for example from systemd. BACKSTAY_LOG=json "
              + "writes the log as JSON.",
      footer = "  backstay server run --config /etc/backstay/a0.json")
  static final class Run extends ShellCommand {
    @Option(
        names = "--config",
        required = true,
        paramLabel = "FILE",
        description = "Configuration file of the server, in JSON.")
    private Path config;

    @Option(
        names = "--log-file",
        paramLabel = "FILE",
        description = "Write the log to this size-limited file instead of to stdout.")
    private Optional<String> logFile = Optional.empty();

    @Option(
        names = "--simulated-failures",
        hidden = true,
        paramLabel = "DIR",
        description = "The file where 'backstay drill' records which failures to simulate.")
    private Path failures;

    @Override
    public Integer call() throws Exception {
      LogSetup.asServer(logFile);
      ServerConfig read = ServerConfig.read(config);
      OwnDirectory.require(Path.of(read.directory()));
      requireFiles(read);
      new RoleProcess(read, Optional.ofNullable(failures).map(SimulatedFailures::new), shell.time())
          .run();
      return 0;
    }

    /**
     * Refuses to start if the server's disk is not mounted and its directory is empty (rule P1).
     */
    private void requireFiles(ServerConfig server) throws IOException, RefusedException {
      if (!ServerDirectory.isOf(server.role())) return;
      Optional<Layout> group = Layout.ofServer(server.directory()).filter(Layout::exists);
      // Only root can read all copies of the catalog. Other users rely on the supervisor's earlier
      // check.
      boolean canLook = group.isPresent() && Files.isReadable(group.get().groupFile());
      if (server.role() == Role.CATALOG && canLook) {
        Optional<LostCatalog.Lost> lost =
            new LostCatalog(group.get(), GroupFile.read(group.get())).lookAtFiles();
        if (lost.isPresent()) throw new RefusedException(lost.get().why());
      }
      new ServerDirectory(server.name(), Path.of(server.directory()), config).claim();
    }
  }

  @Command(
      name = "admit",
      hidden = true,
      description = "Let invited hosts join; the supervisor runs this command.")
  static final class Admit extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      OwnDirectory.require(shell.layout().directory());
      LogSetup.asServer(Optional.of(shell.layout().log("invitations").toString()));
      LocalGroup group = shell.localGroup();
      GroupFile file = group.read();
      new Admission(shell.layout(), group.connection(), shell.time())
          .serve(() -> group.processes().lives(file));
      return 0;
    }
  }

  @Command(
      name = "upkeep",
      hidden = true,
      description =
          "Renew certificates and recovery kits on other hosts; the supervisor runs this command.")
  static final class KeepUp extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      OwnDirectory.require(shell.layout().directory());
      LogSetup.asServer(Optional.of(shell.layout().log("upkeep").toString()));
      new Upkeep(shell.layout(), shell.localGroup().connection(), shell.time()).run();
      return 0;
    }
  }

  @Command(
      name = "supervise",
      hidden = true,
      description = "Keep the group in a directory running; 'up' runs this command.")
  static final class Supervise extends ShellCommand {
    @Option(
        names = "--while",
        paramLabel = "PID",
        description = "Stop the group when the specified process exits.")
    private Optional<Long> onlyWhile = Optional.empty();

    @Override
    public Integer call() throws Exception {
      OwnDirectory.require(shell.layout().directory());
      LogSetup.asServer(Optional.of(shell.layout().log("supervisor").toString()));
      Layout layout = shell.layout();
      GroupFile group = GroupFile.read(layout);
      Function<Time, PeriodicTask> reporter =
          time -> new HostReporter(layout, group, shell.isDefaultDirectory(), time).start();
      new Supervisor(layout, reporter, shell.launch(), onlyWhile, shell.time()).run();
      return 0;
    }
  }
}
