package io.backstay.cli.doctor;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.DetachOption;
import io.backstay.cli.command.ResultFormatter;
import io.backstay.cli.command.RunPrinter;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.client.connection.CommandError;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.recovery.CopiesToHealSelector;
import io.backstay.client.run.CompletedRun;
import io.backstay.client.server.PoolClient;
import io.backstay.client.status.PoolStatus;
import io.backstay.client.status.RedundancyRepairStatus;
import io.backstay.diagnosis.Problem;
import io.backstay.model.BackstayException;
import io.backstay.workflow.placement.NewCopiesWorkflow;
import io.backstay.workflow.recovery.HealWorkflow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code repair status | start}. */
@Command(
    name = "repair",
    description =
        "Restore redundancy: heal damaged data, make new copies of the volumes of a lost archive, and rebuild the shards of lost disks. A repair deletes no data.",
    footer = {"  backstay repair status", "  backstay repair start"})
public final class RepairCommands {
  private RepairCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new RepairCommands())
        .addSubcommand(new Status().bindContext(cliContext))
        .addSubcommand(new Start().bindContext(cliContext));
  }

  @Command(
      name = "status",
      description =
          "Show the queue, the work in flight, the completed work and the remaining time, for new copies and for each pool of disks, and say why something waits. The figures for new copies are up to 10 s old. Exit code 3: no worker can tell.",
      footer = {"  backstay repair status", "  backstay repair status -o json"})
  static final class Status extends CliCommand {
    @Override
    public Integer call() throws Exception {
      PartialResult<RedundancyRepairStatus> status =
          cliContext.client().status().fetchRepairStatus();
      print(status.value(), RepairFormatter::format);
      return PartialResultWarning.reportFailedServers(
          cliContext.output(), status, "show the repairs");
    }
  }

  @Command(
      name = "start",
      description = {
        "Repair now. Each volume with a copy on an archive that does not answer gets one new copy elsewhere, whatever its policy says, and even if most archives do not answer. Each pool of disks rebuilds at full speed, without waiting for missing disks.",
        "",
        "Volumes that you name are healed first: damaged data is replaced from another archive,"
            + " and all points are kept. If no damage is known and all archives answer, the"
            + " primary copy is searched for damage.",
        "",
        "Exit codes: 3 some volumes still lack a copy, or a pool refused; 9 some data is still"
            + " damaged."
      },
      footer = {
        "  backstay repair start",
        "  backstay repair start vol0 vol1 --detach",
        "  backstay repair start vol0 --archive a0 --from a1",
        "  backstay repair start --pool a0"
      })
  static final class Start extends CliCommand {
    @Parameters(
        paramLabel = "VOLUME",
        description = "Repair only these volumes. Default: all volumes.")
    private List<String> volumes = List.of();

    @Option(
        names = "--pool",
        paramLabel = "ARCHIVE",
        description = "Only speed up the repair of this archive's pool; make no new copies.")
    private String pool;

    @Option(
        names = "--archive",
        paramLabel = "SERVER",
        description = "Only heal this archive's copy of one volume.")
    private String archive;

    @Option(
        names = "--from",
        paramLabel = "SERVER",
        description =
            "Only heal one volume, with data from this archive. Default: any other archive that"
                + " stores the volume.")
    private String from;

    @Mixin private DetachOption detach;

    @Override
    public Integer call() throws Exception {
      if (archive != null || from != null) return healCopy();
      return pool != null ? repairPool() : repairAll();
    }

    private int healCopy() throws BackstayException, IOException, InterruptedException {
      if (volumes.size() != 1 || pool != null)
        throw new IllegalArgumentException(
            "--archive and --from need exactly one volume, and cannot be combined with --pool");
      return run(new HealWorkflow.Input(volumes.getFirst(), archive, from), detach.waitMode());
    }

    private int repairPool() throws BackstayException, IOException, InterruptedException {
      if (!volumes.isEmpty())
        throw new IllegalArgumentException("--pool repairs a whole pool: do not name volumes");
      PoolClient pools = cliContext.client().pools();
      pools.expediteRepair(pool);
      print(
          new RedundancyRepairStatus(
              Optional.empty(), List.of(new PoolStatus(pool, pools.info(pool)))),
          _ -> repairStartedText(pool));
      return 0;
    }

    private int repairAll() throws BackstayException, IOException, InterruptedException {
      PoolClient pools = cliContext.client().pools();
      pools.requireOperatorKey();
      var input = new NewCopiesWorkflow.Input(volumes, false);
      int exit = 0;
      for (PoolStatus pool : pools.list().value())
        if (!repairNow(pools, pool.archive())) exit = CommandError.EXIT_PARTIAL;
      List<HealWorkflow.Result> healed = new ArrayList<>();
      for (HealWorkflow.Input heal : selectHeals()) exit = Math.max(exit, heal(heal, healed::add));
      if (detach.isSet()) return Math.max(exit, run(input, RunPrinter.WaitMode.DETACH));
      var copies = new RunPrinter(cliContext).follow(cliContext.client().runs().start(input));
      print(new RepairStartResult(copies, healed), RepairStartResult::text);
      return Math.max(exit, RunPrinter.exitCode(copies));
    }

    private List<HealWorkflow.Input> selectHeals()
        throws BackstayException, IOException, InterruptedException {
      if (volumes.isEmpty()) return List.of();
      List<Problem> problems = cliContext.client().status().diagnose(Optional.empty()).problems();
      List<HealWorkflow.Input> heals = new ArrayList<>();
      for (String volume : volumes)
        heals.addAll(
            CopiesToHealSelector.selectCopiesToHeal(
                cliContext.client().volumes().catalogRecord(volume), problems));
      return heals;
    }

    /** Returns the exit code, because one failure must not prevent the other repairs. */
    private int heal(HealWorkflow.Input input, Consumer<HealWorkflow.Result> results)
        throws IOException, InterruptedException {
      try {
        var run = cliContext.client().runs().start(input);
        if (detach.isSet())
          cliContext.printProgress(
              "to follow the healing: backstay run wait " + input.workflowId());
        else results.accept(new RunPrinter(cliContext).follow(run).result());
        return 0;
      } catch (BackstayException e) {
        CommandError commandError = CommandError.of(e, input.summary());
        cliContext.output().printError(commandError);
        return commandError.exit();
      }
    }

    /** A pool that cannot repair itself must not prevent the new copies of its volumes. */
    private boolean repairNow(PoolClient pools, String server) throws InterruptedException {
      try {
        pools.expediteRepair(server);
        cliContext.printProgress(repairStartedText(server));
        return true;
      } catch (BackstayException | IOException e) {
        cliContext.printProgress(
            "the pool of %s cannot be repaired now: %s".formatted(server, e.getMessage()));
        return false;
      }
    }

    private static String repairStartedText(String server) {
      return "the pool of %s rebuilds missing shards at full speed; to follow it: backstay repair status"
          .formatted(server);
    }
  }

  /**
   * The result of {@code repair start}.
   *
   * @param heals one entry for each copy that was searched for damage
   */
  record RepairStartResult(
      @JsonUnwrapped CompletedRun<NewCopiesWorkflow.Result> copies,
      List<HealWorkflow.Result> heals) {
    String text() {
      return Stream.concat(heals.stream(), Stream.of(copies.result()))
          .flatMap(result -> ResultFormatter.format(result).stream())
          .collect(Collectors.joining("\n"));
    }
  }
}
