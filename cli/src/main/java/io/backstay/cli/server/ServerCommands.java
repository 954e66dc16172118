package io.backstay.cli.server;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.ServerRunner;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.host.LocalGroup;
import io.backstay.host.connection.HostReporter;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.ServerDirectoryCheck;
import io.backstay.host.join.CredentialDistributor;
import io.backstay.host.join.JoinService;
import io.backstay.host.supervisor.CatalogLossHandler;
import io.backstay.host.supervisor.Supervisor;
import io.backstay.model.BackstayException;
import io.backstay.model.Role;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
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

  public static CommandLine createCommandLine(Shell shell) {
    return new CommandLine(new ServerCommands())
        .addSubcommand(new ListServersCommand().withShell(shell))
        .addSubcommand(new SetServerCommand().withShell(shell))
        .addSubcommand(new RestartServerCommand().withShell(shell))
        .addSubcommand(new DrainServerCommand().withShell(shell))
        .addSubcommand(new RemoveServerCommand().withShell(shell))
        .addSubcommand(new RejoinServerCommand().withShell(shell))
        .addSubcommand(new Run().withShell(shell))
        .addSubcommand(new AdmitHosts().withShell(shell))
        .addSubcommand(new RenewCredentials().withShell(shell))
        .addSubcommand(new Supervise().withShell(shell));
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
      LogSetup.configureForServer(logFile);
      ServerConfig read = ServerConfig.read(config);
      DirectoryOwnerCheck.requireSecure(Path.of(read.directory()));
      requireFiles(read);
      new ServerRunner(
              read, Optional.ofNullable(failures).map(SimulatedFailureStore::new), shell.env())
          .run();
      return 0;
    }

    /** Refuses to start if the server's disk is not mounted and its directory is empty. */
    private void requireFiles(ServerConfig server) throws IOException, BackstayException {
      if (!ServerDirectoryCheck.appliesTo(server.role())) return;
      Optional<GroupLayout> group =
          GroupLayout.findByServerDirectory(server.directory()).filter(GroupLayout::exists);
      // Only root can read all copies of the catalog. Other users rely on the supervisor's earlier
      // check.
      boolean canInspect = group.isPresent() && Files.isReadable(group.get().groupFile());
      if (server.role() == Role.CATALOG && canInspect) {
        Optional<CatalogLossHandler.Loss> lost =
            new CatalogLossHandler(group.get(), GroupFile.read(group.get())).checkForLostFiles();
        if (lost.isPresent()) throw new BackstayException(lost.get().reason());
      }
      new ServerDirectoryCheck(server.name(), Path.of(server.directory()), config)
          .verifyOrAssignIdentity();
    }
  }

  @Command(
      name = "admit",
      hidden = true,
      description = "Let invited hosts join; the supervisor runs this command.")
  static final class AdmitHosts extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(shell.layout().directory());
      LogSetup.configureForServer(Optional.of(shell.layout().logFile("invitations").toString()));
      LocalGroup group = shell.localGroup();
      GroupFile file = group.readGroupFile();
      new JoinService(shell.layout(), group.connection(), shell.env())
          .serve(() -> group.controller().isRunning(file));
      return 0;
    }
  }

  @Command(
      name = "upkeep",
      hidden = true,
      description =
          "Renew certificates and recovery kits on other hosts; the supervisor runs this command.")
  static final class RenewCredentials extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(shell.layout().directory());
      LogSetup.configureForServer(Optional.of(shell.layout().logFile("upkeep").toString()));
      new CredentialDistributor(shell.layout(), shell.localGroup().connection(), shell.env()).run();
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
    private Optional<Long> ownerPid = Optional.empty();

    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(shell.layout().directory());
      LogSetup.configureForServer(Optional.of(shell.layout().logFile("supervisor").toString()));
      GroupLayout layout = shell.layout();
      GroupFile group = GroupFile.read(layout);
      Function<Env, PeriodicTask> reporter =
          env -> new HostReporter(layout, group, shell.isDefaultDirectory(), env).start();
      new Supervisor(layout, reporter, shell.launcher(), ownerPid, shell.env()).run();
      return 0;
    }
  }
}
