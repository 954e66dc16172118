package io.backstay.cli.dqlite;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.client.connection.CommandError;
import io.backstay.dqlite.ClusterConfiguration;
import io.backstay.dqlite.ClusterMember;
import io.backstay.dqlite.ClusterRebuilder;
import io.backstay.dqlite.DamagedFileException;
import io.backstay.dqlite.MembersYaml;
import io.backstay.dqlite.NodeDirectoryCopy;
import io.backstay.dqlite.RecoverableState;
import io.backstay.dqlite.RecoverableState.Completeness;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code dqlite inspect | recover}: restores a dqlite or cowsql cluster from copies. */
@Command(
    name = "dqlite",
    description =
        "Recover a broken dqlite or cowsql cluster, such as that of LXD or MicroK8s. Works"
            + " without a Backstay group.",
    footer = "  backstay dqlite inspect copies/*")
public final class DqliteRecoveryCommands {
  private DqliteRecoveryCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new DqliteRecoveryCommands())
        .addSubcommand(new Inspect().bindContext(cliContext))
        .addSubcommand(new Recover().bindContext(cliContext));
  }

  @Command(
      name = "inspect",
      description =
          "Examine copies of the nodes' directories: show what they contain, which copy is"
              + " the newest, and which files are damaged. Changes nothing. Exit code 10: something"
              + " is damaged, or acknowledged changes may be missing.",
      footer = "  backstay dqlite inspect copies/node1 copies/node2 copies/node3")
  static final class Inspect extends CliCommand {
    @Parameters(
        paramLabel = "DIR",
        arity = "1..*",
        description =
            "A copy of one node's directory. Ideally, specify one for each surviving node.")
    private List<Path> directories;

    @Override
    public Integer call() throws Exception {
      List<NodeDirectoryCopy> copies = NodeDirectoryLoader.read(directories);
      Optional<RecoverableState> newest = RecoverableState.assemble(copies);
      InspectReport report = InspectReport.of(copies, newest);
      cliContext.output().printObject(report, () -> DqliteReportFormatter.format(report));
      return report.isGood() ? 0 : CommandError.EXIT_FINDINGS;
    }
  }

  @Command(
      name = "recover",
      description =
          "Create new directories that contain the newest data, so that the cluster's nodes"
              + " can start again. The copies are not changed. Exit code 3: acknowledged changes"
              + " are lost. With --in-place, Backstay's storage servers on the cluster's hosts"
              + " replace the directories once you approve. The old directories are kept.",
      footer = {
        "  backstay dqlite recover copies/* --to ready",
        "  backstay dqlite recover copies/* --cluster cluster.yaml --to ready",
        "  backstay dqlite recover --in-place lxd "
            + "host1:/var/lib/lxd/database/global host2:/var/lib/lxd/database/global"
      })
  static final class Recover extends CliCommand {
    @Parameters(
        paramLabel = "DIR",
        arity = "1..*",
        description =
            "A copy of one node's directory. Ideally, specify one for each surviving node."
                + " With --in-place: the directory itself, as [ADDRESS=]HOST:PATH. Specify the"
                + " node's address, such as 10.0.0.1:8443, if Backstay cannot determine it.")
    private List<String> directories;

    @Option(
        names = "--cluster",
        paramLabel = "FILE",
        description =
            "The nodes of the recovered cluster, in the format of cluster.yaml. Default: the"
                + " cluster's original nodes.")
    private Optional<Path> cluster = Optional.empty();

    @ArgGroup(multiplicity = "1")
    private DestinationOptions destination;

    static final class DestinationOptions {
      @Option(
          names = "--to",
          paramLabel = "OUT",
          required = true,
          description = "Output directory; must not already exist.")
      private Path target;

      @Option(
          names = "--in-place",
          paramLabel = "NAME",
          required = true,
          description =
              "Replace the directories on the cluster's hosts. The group must have a storage server"
                  + " on each of those hosts. NAME is any name that you choose for the cluster.")
      private String cluster;
    }

    @Option(names = "--yes", description = "With --in-place: do not ask for approval.")
    private boolean yes;

    @Override
    public Integer call() throws Exception {
      if (destination.cluster != null) return recoverInPlace();
      Path target = destination.target;
      if (Files.exists(target))
        throw ErrorCode.ALREADY_EXISTS
            .exception("the output directory must not already exist")
            .found(target + " exists")
            .next("specify another path with --to");
      Optional<ClusterConfiguration> wanted = Optional.empty();
      if (cluster.isPresent()) wanted = Optional.of(members(cluster.get()));
      List<NodeDirectoryCopy> copies =
          NodeDirectoryLoader.read(directories.stream().map(Path::of).toList());
      RecoverableState recoverableState =
          RecoverableState.assemble(copies)
              .orElseThrow(() ->
                  ErrorCode.CORRUPT
                      .exception("none of the copies has usable data")
                      .found(
                          DqliteReportFormatter.formatDamages(
                              InspectReport.of(copies, Optional.empty())))
                      .next("look for copies of other nodes, or for older copies"));
      recoverableState.requireOneCluster();
      ClusterConfiguration configuration = wanted.orElseGet(recoverableState::configuration);
      List<ClusterRebuilder.RebuiltNode> made = write(recoverableState, configuration, target);
      RecoverReport report = RecoverReport.of(recoverableState, made);
      cliContext.output().printObject(report, () -> DqliteReportFormatter.format(report));
      return recoverableState.completeness() == Completeness.INCOMPLETE
          ? CommandError.EXIT_PARTIAL
          : 0;
    }

    private static List<ClusterRebuilder.RebuiltNode> write(
        RecoverableState recoverableState, ClusterConfiguration configuration, Path target)
        throws BackstayException {
      try {
        return ClusterRebuilder.write(recoverableState, configuration, target);
      } catch (IOException e) {
        throw ErrorCode.UNUSABLE_PATH
            .exception("the new directories cannot be written")
            .found(String.valueOf(e.getMessage()))
            .next(
                "the copies are unchanged; use --to with a path that has enough space for %d nodes"
                    .formatted(configuration.members().size()));
      }
    }

    private int recoverInPlace() throws Exception {
      if (cluster.isPresent())
        throw ErrorCode.BAD_INPUT
            .exception("--cluster needs --to")
            .next(
                "omit --cluster: the recovered cluster consists of the nodes whose"
                    + " directories you specify");
      return new DqliteRecoveryLauncher(cliContext).run(destination.cluster, directories, yes);
    }

    private static ClusterConfiguration members(Path file) throws IOException, BackstayException {
      try {
        List<ClusterMember> members = MembersYaml.parse(Files.readString(file));
        ClusterConfiguration wanted = new ClusterConfiguration(members);
        if (!wanted.voters().isEmpty()) return wanted;
        throw new DamagedFileException("no node has role 0 (voter)");
      } catch (NoSuchFileException e) {
        throw refusedError(file, "the file does not exist");
      } catch (IOException | IllegalArgumentException e) {
        throw refusedError(file, e.getMessage());
      }
    }

    private static BackstayException refusedError(Path file, String found) {
      return ErrorCode.BAD_INPUT
          .exception("cannot read the list of nodes for the new cluster")
          .found(file + ": " + found)
          .next(
              "write three lines for each node: '- Address: HOST:PORT', '  ID: NUMBER', "
                  + "'  Role: 0'");
    }
  }
}
