package io.backstay.cli.doctor;

import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.MissingAnswers;
import io.backstay.client.connection.Failure;
import io.backstay.client.connection.Partial;
import io.backstay.client.server.PoolClient;
import io.backstay.client.status.RepairStatus;
import io.backstay.client.status.ServerPool;
import io.backstay.model.RefusedException;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code repair status | start}. */
@Command(
    name = "repair",
    description =
        "Restore redundancy: make new copies of the volumes of a lost archive, and rebuild the shards of lost disks. A repair deletes no data.",
    footer = {"  backstay repair status", "  backstay repair start"})
public final class RepairCommands {
  private RepairCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new RepairCommands())
        .addSubcommand(new Status().in(shell))
        .addSubcommand(new Start().in(shell));
  }

  @Command(
      name = "status",
      description =
          "Show the queue, the work in flight, the completed work and the remaining time, for new copies and for each pool of disks, and say why something waits. The figures for new copies are up to 10 s old. Exit code 3: no worker can tell.",
      footer = {"  backstay repair status", "  backstay repair status -o json"})
  static final class Status extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      Partial<RepairStatus> status = shell.client().status().repairs();
      print(status.value(), RepairText::of);
      return MissingAnswers.end(shell.output(), status, "show the repairs");
    }
  }

  @Command(
      name = "start",
      description =
          "Repair now. Each volume with a copy on an archive that does not answer gets one new copy elsewhere, whatever its policy says, and even if most archives do not answer. Each pool of disks rebuilds at full speed, without waiting for missing disks. Exit code 3: some volumes still lack a copy, or a pool refused.",
      footer = {
        "  backstay repair start",
        "  backstay repair start vol0 vol1 --detach",
        "  backstay repair start --pool a0"
      })
  static final class Start extends ShellCommand {
    @Parameters(
        paramLabel = "VOLUME",
        description = "Make new copies of these volumes only. Default: all volumes.")
    private List<String> volumes = List.of();

    @Option(
        names = "--pool",
        paramLabel = "ARCHIVE",
        description = "Only speed up the repair of this archive's pool; make no new copies.")
    private String archive;

    @Option(names = "--detach", description = "Start the run and return immediately.")
    private boolean detach;

    @Override
    public Integer call() throws Exception {
      PoolClient pools = shell.client().pools();
      if (archive != null) {
        if (!volumes.isEmpty())
          throw new IllegalArgumentException("--pool repairs a whole pool: do not name volumes");
        pools.repairNow(archive);
        print(
            new RepairStatus(
                Optional.empty(), List.of(new ServerPool(archive, pools.facts(archive)))),
            _ -> hurried(archive));
        return 0;
      }
      pools.requireOperator();
      var input = new NewCopiesWorkflow.Input(volumes, false);
      boolean areAllHurried = true;
      for (ServerPool pool : pools.all().value()) areAllHurried &= hurry(pools, pool.archive());
      int exit = run(input, RunPrinter.Stay.of(detach));
      return exit == 0 && !areAllHurried ? Failure.EXIT_PARTIAL : exit;
    }

    /** A pool that cannot repair itself must not prevent the new copies of its volumes. */
    private boolean hurry(PoolClient pools, String server) throws InterruptedException {
      try {
        pools.repairNow(server);
        shell.note(hurried(server));
        return true;
      } catch (RefusedException | IOException e) {
        shell.note("the pool of %s cannot be repaired now: %s".formatted(server, e.getMessage()));
        return false;
      }
    }

    private static String hurried(String server) {
      return "the pool of %s rebuilds missing shards at full speed; to follow it: backstay repair status"
          .formatted(server);
    }
  }
}
