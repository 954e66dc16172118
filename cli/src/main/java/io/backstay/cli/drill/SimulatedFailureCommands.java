package io.backstay.cli.drill;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.status.SimulatedFailure;
import io.backstay.host.failure.SimulatedFailureStore;
import io.backstay.host.group.GroupFile;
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

  static void addTo(CommandLine drill, Shell shell) {
    drill
        .addSubcommand(new FailServer(shell))
        .addSubcommand(new FailDisk(shell))
        .addSubcommand(new Partition().withShell(shell))
        .addSubcommand(new ListFailures().withShell(shell))
        .addSubcommand(new End().withShell(shell));
  }

  /**
   * The active simulated failures, printed by each of these commands
   * (docs/reference/schemas/drill-list.json).
   */
  record ActiveFailures(List<SimulatedFailure> simulated) {
    static int print(Shell shell) throws IOException {
      ActiveFailures now =
          new ActiveFailures(shell.layout().simulatedFailureStore().activeAt(shell.env().now()));
      shell.output().printObject(now, now::text);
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
        Shell shell, SimulatedFailure.Kind kind, List<String> targets, Optional<String> disk)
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
      requireTestGroup(shell.requireRunningGroup(), attempted);
      List<String> servers = new ArrayList<>();
      for (String target : targets)
        servers.add(target.equals(LEADER) ? leader(shell, attempted) : target);
      requireServers(shell, servers, attempted);
      if (disk.isPresent()) requireDisk(shell, servers.getFirst(), disk.get(), attempted);
      Instant now = shell.env().now().truncatedTo(ChronoUnit.SECONDS);
      SimulatedFailureStore failures = shell.layout().simulatedFailureStore();
      failures.add(new SimulatedFailure(kind, servers, now, now.plus(length).plusSeconds(1), disk));
      awaitApplied(shell);
      return ActiveFailures.print(shell);
    }

    private static void requireDisk(Shell shell, String archive, String path, String attempted)
        throws IOException, InterruptedException, BackstayException {
      List<String> disks =
          shell.client().status().report().servers().stream()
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

    private static void requireTestGroup(GroupFile group, String attempted)
        throws BackstayException {
      if (!group.test())
        throw ErrorCode.WRONG_STATE
            .exception("failures can only be simulated in a test group")
            .attempted(attempted)
            .found("this group was created without --test")
            .next("to create a test group: backstay up --test --dir NEW_DIRECTORY");
    }

    private static String leader(Shell shell, String attempted)
        throws IOException, InterruptedException, BackstayException {
      Optional<String> leader = shell.client().catalog().status().leader();
      return leader.orElseThrow(() ->
          ErrorCode.UNREACHABLE
              .exception("the catalog has no leader")
              .attempted(attempted)
              .next("backstay catalog status"));
    }

    /** Only this host's servers see the failure. For a partition, one side is enough. */
    private static void requireServers(Shell shell, List<String> servers, String attempted)
        throws IOException, InterruptedException, BackstayException {
      if (Set.copyOf(servers).size() < servers.size()) throw twoServersRequiredError(servers);
      GroupFile group = shell.requireRunningGroup();
      if (servers.stream().allMatch(group::hasLocalServer)) return;
      List<ServerRecord> all =
          group.hosts().isEmpty() ? group.servers() : shell.client().servers().list();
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
  private static void awaitApplied(Shell shell) throws InterruptedException {
    shell.env().sleep(SimulatedFailureStore.POLL_INTERVAL.multipliedBy(2));
  }

  abstract static class ServerFailureCommand implements Callable<Integer> {
    private final Shell shell;
    private final SimulatedFailure.Kind kind;

    @Parameters(index = "0", paramLabel = "SERVER", description = "Name of the server.")
    private String server;

    @CommandLine.Mixin private FailureOptions options;

    ServerFailureCommand(Shell shell, SimulatedFailure.Kind kind) {
      this.shell = shell;
      this.kind = kind;
    }

    @Override
    public Integer call() throws Exception {
      return options.injectFailure(shell, kind, List.of(server), disk());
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
    FailServer(Shell shell) {
      super(shell, SimulatedFailure.Kind.SERVER);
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

    FailDisk(Shell shell) {
      super(shell, SimulatedFailure.Kind.DISK);
    }
  }

  @Command(
      name = "partition",
      description = "Close all connections between two servers, and block new ones.",
      footer = "  backstay drill partition s0 p0 --duration 1m")
  static final class Partition extends ShellCommand {
    @Parameters(arity = "2", paramLabel = "SERVER", description = "Names of the two servers.")
    private List<String> servers;

    @CommandLine.Mixin private FailureOptions options;

    @Override
    public Integer call() throws Exception {
      if (servers.size() != 2 || servers.getFirst().equals(servers.getLast()))
        throw twoServersRequiredError(servers);
      return options.injectFailure(
          shell, SimulatedFailure.Kind.PARTITION, servers, Optional.empty());
    }
  }

  @Command(
      name = "list",
      description = "Show which failures are currently being simulated.",
      footer = "  backstay drill list")
  static final class ListFailures extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      shell.localGroup().readGroupFile();
      return ActiveFailures.print(shell);
    }
  }

  @Command(
      name = "end",
      description = "End all simulated failures now.",
      footer = "  backstay drill end")
  static final class End extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      shell.localGroup().readGroupFile();
      shell.localGroup().endSimulatedFailures();
      return ActiveFailures.print(shell);
    }
  }
}
