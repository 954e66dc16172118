package io.backstay.cli.server;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.process.LogSetup;
import io.backstay.cli.process.ServerRunner;
import io.backstay.device.DirectoryOwnerCheck;
import io.backstay.host.LocalGroup;
import io.backstay.host.connection.HostReporter;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.LostDirectoryCheck;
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

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new ServerCommands())
        .addSubcommand(new ListServersCommand().bindContext(cliContext))
        .addSubcommand(new SetServerCommand().bindContext(cliContext))
        .addSubcommand(new RestartServerCommand().bindContext(cliContext))
        .addSubcommand(new DrainServerCommand().bindContext(cliContext))
        .addSubcommand(new RemoveServerCommand().bindContext(cliContext))
        .addSubcommand(new RejoinServerCommand().bindContext(cliContext))
        .addSubcommand(new Run().bindContext(cliContext))
        .addSubcommand(new AdmitHosts().bindContext(cliContext))
        .addSubcommand(new RenewCredentials().bindContext(cliContext))
        .addSubcommand(new Supervise().bindContext(cliContext));
  }

  @Command(
      name = "run",
      description =
          "Run one server until SIGTERM, for example from systemd. BACKSTAY_LOG=json "
              + "writes the log as JSON.",
      footer = "  backstay server run --config /etc/backstay/a0.json")
  static final class Run extends CliCommand {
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
              read, Optional.ofNullable(failures).map(SimulatedFailureStore::new), cliContext.env())
          .run();
      return 0;
    }

    /** Refuses to start if the server's disk is not mounted and its directory is empty. */
    private void requireFiles(ServerConfig server) throws IOException, BackstayException {
      if (!LostDirectoryCheck.appliesTo(server.role())) return;
      Optional<GroupLayout> group =
          GroupLayout.findByServerDirectory(server.directory()).filter(GroupLayout::exists);
      // Only root can read all copies of the catalog. Other users rely on the supervisor's earlier
      // check.
      boolean canInspect = group.isPresent() && Files.isReadable(group.get().groupFile());
      if (server.role() == Role.CATALOG && canInspect) {
        Optional<CatalogLossHandler.Loss> lost =
            new CatalogLossHandler(group.get(), GroupConfigFile.read(group.get()))
                .checkForLostFiles();
        if (lost.isPresent()) throw new BackstayException(lost.get().reason());
      }
      new LostDirectoryCheck(server.name(), Path.of(server.directory()), config)
          .verifyOrAssignIdentity();
    }
  }

  @Command(
      name = "admit",
      hidden = true,
      description = "Let invited hosts join; the supervisor runs this command.")
  static final class AdmitHosts extends CliCommand {
    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(cliContext.layout().directory());
      LogSetup.configureForServer(
          Optional.of(cliContext.layout().logFile("invitations").toString()));
      LocalGroup group = cliContext.localGroup();
      GroupConfigFile file = group.readGroupFile();
      new JoinService(cliContext.layout(), group.connection(), cliContext.env())
          .serve(() -> group.controller().isRunning(file));
      return 0;
    }
  }

  @Command(
      name = "upkeep",
      hidden = true,
      description =
          "Renew certificates and recovery kits on other hosts; the supervisor runs this command.")
  static final class RenewCredentials extends CliCommand {
    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(cliContext.layout().directory());
      LogSetup.configureForServer(Optional.of(cliContext.layout().logFile("upkeep").toString()));
      new CredentialDistributor(
              cliContext.layout(), cliContext.localGroup().connection(), cliContext.env())
          .run();
      return 0;
    }
  }

  @Command(
      name = "supervise",
      hidden = true,
      description = "Keep the group in a directory running; 'up' runs this command.")
  static final class Supervise extends CliCommand {
    @Option(
        names = "--while",
        paramLabel = "PID",
        description = "Stop the group when the specified process exits.")
    private Optional<Long> ownerPid = Optional.empty();

    @Override
    public Integer call() throws Exception {
      DirectoryOwnerCheck.requireSecure(cliContext.layout().directory());
      LogSetup.configureForServer(
          Optional.of(cliContext.layout().logFile("supervisor").toString()));
      GroupLayout layout = cliContext.layout();
      GroupConfigFile group = GroupConfigFile.read(layout);
      Function<Env, PeriodicTask> reporter =
          env -> new HostReporter(layout, group, cliContext.isDefaultDirectory(), env).start();
      new Supervisor(layout, reporter, cliContext.launcher(), ownerPid, cliContext.env()).run();
      return 0;
    }
  }
}
