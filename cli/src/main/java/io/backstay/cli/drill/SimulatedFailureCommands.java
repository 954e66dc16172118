package io.backstay.cli.drill;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.SimulatedFailure;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import io.backstay.wire.PoolInfo;
import io.backstay.workflow.core.DurationParser;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code drill fail-server | fail-disk | partition | list | end}. */
final class SimulatedFailureCommands {
  private static final Duration DURATION_MAX = Duration.ofDays(1);
  private static final String LEADER = "leader";

  private SimulatedFailureCommands() {}

  static void addTo(CommandLine drill, CliContext cliContext) {
    drill
        .addSubcommand(new FailServer(cliContext))
        .addSubcommand(new FailDisk(cliContext))
        .addSubcommand(new Partition().bindContext(cliContext))
        .addSubcommand(new ListFailures().bindContext(cliContext))
        .addSubcommand(new End().bindContext(cliContext));
  }

  /**
   * The active simulated failures, printed by each of these commands
   * (docs/reference/schemas/drill-list.json).
   */
  record ActiveFailures(List<SimulatedFailure> simulated) {
    static int print(CliContext cliContext) throws IOException {
      ActiveFailures now =
          new ActiveFailures(
              cliContext.layout().simulatedFailureStore().activeAt(cliContext.env().now()));
      cliContext.output().printObject(now, now::text);
      return 0;
    }

    private String text() {
      if (simulated.isEmpty()) return "no failures are being simulated";
      return String.join(
          "\n",
          simulated.stream()
              .map(failure ->
                  "%s until %s".formatted(failure.description(), UnitFormat.time(failure.until())))
              .toList());
    }
  }

  static final class FailureOptions {
    @Option(
        names = "--duration",
        paramLabel = "D",
        defaultValue = "1m",
        description = "Duration of the failure, such as 30s, 5m or 2h. Default: 1m.")
    private String duration;

    int injectFailure(
        CliContext cliContext,
        SimulatedFailure.Kind kind,
        List<String> targets,
        Optional<String> disk)
        throws IOException, InterruptedException, BackstayException {
      Duration length = DurationParser.parse(duration);
      String attempted =
          "simulate %s of %s".formatted(kind.externalName(), String.join(" and ", targets));
      if (length.isZero() || length.compareTo(DURATION_MAX) > 0)
        throw ErrorCode.BAD_INPUT
            .exception("a simulated failure cannot last longer than a day")
            .attempted(attempted)
            .found("--duration " + duration)
            .next("specify a duration such as 5m");
      requireTestGroup(cliContext.requireRunningGroup(), attempted);
      List<String> servers = new ArrayList<>();
      for (String target : targets)
        servers.add(target.equals(LEADER) ? leader(cliContext, attempted) : target);
      requireServers(cliContext, servers, attempted);
      if (disk.isPresent()) requireDisk(cliContext, servers.getFirst(), disk.get(), attempted);
      Instant now = cliContext.env().now().truncatedTo(ChronoUnit.SECONDS);
      SimulatedFailureStore failures = cliContext.layout().simulatedFailureStore();
      failures.add(new SimulatedFailure(kind, servers, now, now.plus(length).plusSeconds(1), disk));
      awaitApplied(cliContext);
      return ActiveFailures.print(cliContext);
    }

    private static void requireDisk(
        CliContext cliContext, String archive, String path, String attempted)
        throws IOException, InterruptedException, BackstayException {
      List<String> disks =
          cliContext.client().status().report().servers().stream()
              .filter(server -> server.name().equals(archive))
              .flatMap(server -> server.pool().stream())
              .flatMap(pool -> pool.disks().stream().map(PoolInfo.Disk::path))
              .toList();
      if (!disks.contains(path))
        throw ErrorCode.BAD_INPUT
            .exception("%s is not a disk of %s".formatted(path, archive))
            .attempted(attempted)
            .found(
                disks.isEmpty()
                    ? archive + " has no pool of disks, or does not answer"
                    : "its disks are " + String.join(", ", disks))
            .next("specify a disk from 'backstay disk status', or leave out the path");
    }

    private static void requireTestGroup(GroupConfigFile group, String attempted)
        throws BackstayException {
      if (!group.test())
        throw ErrorCode.WRONG_STATE
            .exception("failures can only be simulated in a test group")
            .attempted(attempted)
            .found("this group was created without --test")
            .next("to create a test group: backstay up --test --dir NEW_DIRECTORY");
    }

    private static String leader(CliContext cliContext, String attempted)
        throws IOException, InterruptedException, BackstayException {
      Optional<String> leader = cliContext.client().catalog().status().leader();
      return leader.orElseThrow(() ->
          ErrorCode.UNREACHABLE
              .exception("the catalog has no leader")
              .attempted(attempted)
              .next("backstay catalog status"));
    }

    /** Only this host's servers see the failure. For a partition, one side is enough. */
    private static void requireServers(
        CliContext cliContext, List<String> servers, String attempted)
        throws IOException, InterruptedException, BackstayException {
      if (Set.copyOf(servers).size() < servers.size()) throw twoServersRequiredError(servers);
      GroupConfigFile group = cliContext.requireRunningGroup();
      if (servers.stream().allMatch(group::hasLocalServer)) return;
      List<ServerRecord> all =
          group.hosts().isEmpty() ? group.servers() : cliContext.client().servers().list();
      List<String> names = all.stream().map(ServerRecord::name).toList();
      for (String server : servers)
        if (!names.contains(server))
          throw ErrorCode.UNKNOWN_SERVER
              .exception("the group has no server named " + server)
              .attempted(attempted)
              .found("the group's servers are " + String.join(", ", names))
              .next("specify one of these servers");
      if (servers.stream().anyMatch(group::hasLocalServer)) return;
      ServerRecord remote = all.get(names.indexOf(servers.getFirst()));
      throw ErrorCode.WRONG_STATE
          .exception(remote.name() + " runs on another host")
          .attempted(attempted)
          .next("run the command on " + remote.host());
    }
  }

  private static BackstayException twoServersRequiredError(List<String> servers) {
    return ErrorCode.BAD_INPUT
        .exception("a partition requires two servers")
        .attempted("simulate a partition")
        .found(String.join(" ", servers))
        .next("backstay drill partition s0 p0");
  }

  /** Waits long enough for the servers to notice the change. */
  private static void awaitApplied(CliContext cliContext) throws InterruptedException {
    cliContext.env().sleep(SimulatedFailureStore.POLL_INTERVAL.multipliedBy(2));
  }

  abstract static class ServerFailureCommand implements Callable<Integer> {
    private final CliContext cliContext;
    private final SimulatedFailure.Kind kind;

    @Parameters(index = "0", paramLabel = "SERVER", description = "Name of the server.")
    private String server;

    @CommandLine.Mixin private FailureOptions options;

    ServerFailureCommand(CliContext cliContext, SimulatedFailure.Kind kind) {
      this.cliContext = cliContext;
      this.kind = kind;
    }

    @Override
    public Integer call() throws Exception {
      return options.injectFailure(cliContext, kind, List.of(server), disk());
    }

    Optional<String> disk() {
      return Optional.empty();
    }
  }

  @Command(
      name = "fail-server",
      description = "Kill a server, and restart it after the specified duration.",
      footer = "  backstay drill fail-server a0 --duration 5m")
  static final class FailServer extends ServerFailureCommand {
    FailServer(CliContext cliContext) {
      super(cliContext, SimulatedFailure.Kind.SERVER);
    }
  }

  @Command(
      name = "fail-disk",
      description =
          "Make all reads and writes in a server's directory, or on one disk of an archive's pool, fail with I/O errors. Data that was already written is kept.",
      footer = {
        "  backstay drill fail-disk a0 --duration 1m",
        "  backstay drill fail-disk a0 /mnt/d3 --duration 5m"
      })
  static final class FailDisk extends ServerFailureCommand {
    @Parameters(
        index = "1",
        arity = "0..1",
        paramLabel = "PATH",
        description = "Mount point of a disk of the pool. Default: the server's own directory.")
    private Optional<Path> path = Optional.empty();

    @Override
    Optional<String> disk() {
      return path.map(given -> given.toAbsolutePath().normalize().toString());
    }

    FailDisk(CliContext cliContext) {
      super(cliContext, SimulatedFailure.Kind.DISK);
    }
  }

  @Command(
      name = "partition",
      description = "Close all connections between two servers, and block new ones.",
      footer = "  backstay drill partition s0 p0 --duration 1m")
  static final class Partition extends CliCommand {
    @Parameters(arity = "2", paramLabel = "SERVER", description = "Names of the two servers.")
    private List<String> servers;

    @CommandLine.Mixin private FailureOptions options;

    @Override
    public Integer call() throws Exception {
      if (servers.size() != 2 || servers.getFirst().equals(servers.getLast()))
        throw twoServersRequiredError(servers);
      return options.injectFailure(
          cliContext, SimulatedFailure.Kind.PARTITION, servers, Optional.empty());
    }
  }

  @Command(
      name = "list",
      description = "Show which failures are currently being simulated.",
      footer = "  backstay drill list")
  static final class ListFailures extends CliCommand {
    @Override
    public Integer call() throws Exception {
      cliContext.localGroup().readGroupFile();
      return ActiveFailures.print(cliContext);
    }
  }

  @Command(
      name = "end",
      description = "End all simulated failures now.",
      footer = "  backstay drill end")
  static final class End extends CliCommand {
    @Override
    public Integer call() throws Exception {
      cliContext.localGroup().readGroupFile();
      cliContext.localGroup().endSimulatedFailures();
      return ActiveFailures.print(cliContext);
    }
  }
}
