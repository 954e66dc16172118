package io.backstay.cli.drill;

import com.fasterxml.jackson.core.type.TypeReference;
import io.backstay.cli.command.ArchiveOrBucketOption;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.CommandRunner;
import io.backstay.cli.command.DownloadSizeNotice;
import io.backstay.cli.demo.DemoDirectory;
import io.backstay.cli.harness.ScratchGroup;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.cli.terminal.SizeConverter;
import io.backstay.cli.terminal.Table;
import io.backstay.cli.terminal.UnitFormat;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.point.PointClient;
import io.backstay.host.LocalGroup;
import io.backstay.host.group.Version;
import io.backstay.policy.DurationFormatter;
import io.backstay.wire.Cbor;
import io.backstay.workflow.core.PointSelector;
import io.backstay.workflow.restore.RestoreDrillWorkflow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code drill run | restore | report}. Also registers the commands that simulate failures. */
@Command(
    name = "drill",
    description = {
      "Rehearse failures and restores.",
      "",
      "fail-server, fail-disk and partition simulate failures in a running group, to see what your"
          + " users, monitoring and administrators notice. A failure ends automatically after its"
          + " duration. Only for groups that were created with 'backstay up --test'. Run the"
          + " command on the server's host. As a SERVER, 'leader' stands for the catalog node"
          + " that leads now."
    },
    footer = {
      "  backstay drill run archive-lost",
      "  backstay drill restore --volume vol0",
      "  backstay drill fail-server leader --duration 5m"
    })
public final class DrillCommands {
  private DrillCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext, CommandRunner commands) {
    CommandLine line =
        new CommandLine(new DrillCommands())
            .addSubcommand(new RunFailureDrill(commands).bindContext(cliContext))
            .addSubcommand(new Restore().bindContext(cliContext))
            .addSubcommand(new Report().bindContext(cliContext));
    SimulatedFailureCommands.addTo(line, cliContext);
    return line;
  }

  @Command(
      name = "run",
      description = {
        "Rehearse a failure in a small separate group. Kills a server and removes its files while"
                + " a client writes, runs 'backstay recover run', and compares every byte. Your own"
                + " group is not touched. Takes about two minutes.",
            "",
        "KIND is archive-lost, proxy-lost, catalog-lost, temporal-lost, metadata-lost (the"
                + " storage server has no record of the volume), volume-lost (the volume's data is"
                + " lost), disks-lost (two of the six disks of a pool fail, and return later), or 'all'.",
            "",
        "'leader-lost' starts three hosts on this computer, and kills the leader of their catalog."
                + " It runs about 15 processes, so 'all' does not include it."
      },
      footer = {"  backstay drill run archive-lost", "  backstay drill run all"})
  static final class RunFailureDrill extends CliCommand {
    private final CommandRunner commands;

    @Spec private CommandSpec spec;

    @Parameters(paramLabel = "KIND", description = "The failure.")
    private String kind;

    @Option(
        names = "--size",
        paramLabel = "SIZE",
        defaultValue = "64M",
        converter = SizeConverter.class,
        description = "Size of the volume. Default: ${DEFAULT-VALUE}.")
    private long sizeBytes;

    @Option(names = "--no-cleanup", description = "Keep the group and its directory.")
    private boolean keep;

    RunFailureDrill(CommandRunner commands) {
      this.commands = commands;
    }

    @Override
    public Integer call() throws Exception {
      List<FailureDrill.Result> results =
          kind.equals(LeaderDrill.KIND) ? List.of(rehearseLostLeader()) : rehearseLostFiles();
      cliContext.output().printList(results, () -> text(results));
      return 0;
    }

    private List<FailureDrill.Result> rehearseLostFiles() throws Exception {
      Optional<DrillKind> selected = DrillKind.of(kind);
      if (selected.isEmpty() && !kind.equals("all"))
        throw new ParameterException(
            spec.commandLine(),
            "'%s' is not one of %s, %s, all"
                .formatted(kind, String.join(", ", DrillKind.externalNames()), LeaderDrill.KIND));
      List<FailureDrill.Result> results = new ArrayList<>();
      for (DrillKind kind : selected.map(List::of).orElse(List.of(DrillKind.values())))
        try (DemoDirectory place = place()) {
          FailureDrill.Result result =
              new FailureDrill(group(place), sizeBytes, cliContext.output()::printMessage)
                  .run(kind, Version.fullVersion());
          write(result);
          results.add(result);
        }
      return results;
    }

    private FailureDrill.Result rehearseLostLeader() throws Exception {
      try (DemoDirectory place = place()) {
        FailureDrill.Result result =
            new LeaderDrill(group(place), sizeBytes, cliContext.output()::printMessage)
                .run(Version.fullVersion());
        write(result);
        return result;
      }
    }

    private ScratchGroup group(DemoDirectory place) {
      return new ScratchGroup(commands, Map.of(), place.layout().directory(), cliContext.env());
    }

    private DemoDirectory place() throws Exception {
      return DemoDirectory.prepare(
          cliContext, Optional.empty(), keep, 0, cliContext.output()::printMessage);
    }

    /** Records the result in the group's directory, if that directory exists. */
    private void write(FailureDrill.Result result) throws IOException {
      if (!Files.isDirectory(reportFile(cliContext).getParent())) return;
      Files.writeString(
          reportFile(cliContext),
          Cbor.jsonMapper().writeValueAsString(result) + "\n",
          StandardOpenOption.CREATE,
          StandardOpenOption.APPEND);
    }
  }

  @Command(
      name = "restore",
      description = {
        "Rehearse a restore in your own group. The newest point of --volume is restored to a"
            + " scratch file on the archive, read back and compared, and the file is deleted."
            + " 'drill report' shows how long the restore took and how old the point was.",
        "",
        "--vm boots a copy of a virtual machine from its newest backup, without a network, waits"
            + " for its guest agent, and removes the copy. Without an agent, it keeps a screenshot"
            + " and exits with 3. 'vm list' shows the last result."
      },
      footer = {"  backstay drill restore --volume vol0", "  backstay drill restore --vm web"})
  static final class Restore extends CliCommand {
    @Option(names = "--volume", paramLabel = "NAME", description = "The volume to restore.")
    private String volume;

    @Mixin private ArchiveOrBucketOption archive;

    @ArgGroup(exclusive = false)
    private VmOptions vm;

    /** The options of 'drill restore --vm'. */
    static final class VmOptions {
      @Option(
          names = "--vm",
          required = true,
          paramLabel = "VM",
          description = "The virtual machine to boot.")
      private String name;

      @Option(
          names = "--host",
          paramLabel = "HOST",
          description = "Boot the copy on this host. Default: the VM's own.")
      private String host;

      @Option(
          names = "--to",
          paramLabel = "DIR",
          description = "Directory on that host for the copy's temporary files.")
      private String directory;

      @Option(
          names = "--timeout",
          paramLabel = "TIME",
          description = "How long to wait for the guest. Default: 10m, or 1m without an agent.")
      private String timeout;
    }

    @Override
    public Integer call() throws Exception {
      if (vm != null) {
        if (volume != null || archive.name() != null)
          throw new IllegalArgumentException("--vm cannot be combined with --volume or --archive");
        return run(
            cliContext
                .client()
                .vms()
                .drillInput(vm.name, Optional.ofNullable(vm.host), vm.directory, vm.timeout));
      }
      if (volume == null)
        throw new IllegalArgumentException("'drill restore' requires --volume NAME or --vm VM");
      var input = new RestoreDrillWorkflow.Input(volume, archive.name());
      new DownloadSizeNotice(cliContext)
          .printEstimate(volume, archive.name(), PointSelector.NEWEST);
      return run(input);
    }
  }

  @Command(
      name = "report",
      description = "Show the results of all drills.",
      footer = "  backstay drill report")
  static final class Report extends CliCommand {
    /**
     * Restore drills are listed only while the group is running, because archives store the
     * results.
     */
    @Override
    public Integer call() throws Exception {
      List<FailureDrill.Result> failures = read();
      LocalGroup group = cliContext.localGroup();
      boolean isUp =
          Files.exists(cliContext.layout().groupFile()) && !group.isStopped(group.readGroupFile());
      PartialResult<List<PointClient.DrillResult>> answers =
          isUp ? group.client().points().drillResults() : new PartialResult<>(List.of(), Map.of());
      List<PointClient.DrillResult> restores = answers.value();
      List<Object> all = new ArrayList<>(failures);
      all.addAll(restores);
      cliContext
          .output()
          .printList(
              all,
              () ->
                  Stream.of(
                          failures.isEmpty() && !restores.isEmpty() ? "" : text(failures),
                          restores.isEmpty() ? "" : table(restores))
                      .filter(part -> !part.isEmpty())
                      .collect(Collectors.joining("\n\n")));
      return PartialResultWarning.reportFailedServers(
          cliContext.output(), answers, "list the restore drills");
    }

    private List<FailureDrill.Result> read() throws IOException {
      if (!Files.exists(reportFile(cliContext))) return List.of();
      List<FailureDrill.Result> results = new ArrayList<>();
      for (String line : Files.readAllLines(reportFile(cliContext)))
        results.add(Cbor.jsonMapper().readValue(line, new TypeReference<FailureDrill.Result>() {}));
      return results;
    }
  }

  private static Path reportFile(CliContext cliContext) {
    return cliContext.layout().directory().resolve("drills.jsonl");
  }

  private static String text(List<FailureDrill.Result> results) {
    if (results.isEmpty())
      return "no drills yet; to run one: backstay drill restore --volume NAME, or backstay"
          + " drill run all";
    Table table =
        new Table("failure", "time", "found after", "recovered after", "longest wait", "compared");
    for (FailureDrill.Result result : results)
      table.addRow(
          result.kind(),
          UnitFormat.time(result.time()),
          UnitFormat.seconds(result.diagnosisSeconds()),
          UnitFormat.seconds(result.recoverySeconds()),
          UnitFormat.seconds(result.longestWaitSeconds()),
          UnitFormat.bytes(result.bytesCompared()) + ", equal");
    return table.toString();
  }

  private static String table(List<PointClient.DrillResult> results) {
    Table table =
        new Table(
            "restored volume",
            "time",
            "archive",
            "host",
            "took",
            "point was",
            "compared",
            "release");
    for (PointClient.DrillResult result : results)
      table.addRow(
          result.volume(),
          UnitFormat.time(result.time()),
          result.archive(),
          result.host(),
          UnitFormat.seconds(result.recoverySeconds()),
          DurationFormatter.format((long) result.ageSeconds()) + " old",
          UnitFormat.bytes(result.bytesCompared()) + ", equal",
          result.release());
    return table.toString();
  }
}
