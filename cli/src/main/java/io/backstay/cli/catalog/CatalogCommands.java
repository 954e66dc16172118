package io.backstay.cli.catalog;

import io.backstay.catalog.RaftFiles;
import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.command.ConfirmationPrompt;
import io.backstay.cli.command.DryRunOption;
import io.backstay.cli.command.YesOption;
import io.backstay.client.connection.CommandError;
import io.backstay.client.status.CatalogStatus;
import io.backstay.device.FileDirectory;
import io.backstay.host.join.CatalogNodeAdmin;
import io.backstay.host.join.CatalogRecovery;
import io.backstay.model.BackstayException;
import io.backstay.model.CatalogVersion;
import io.backstay.model.ErrorCode;
import io.backstay.model.Role;
import io.backstay.platform.Directory;
import io.backstay.server.CatalogCopy;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code catalog status | add | remove | export | inspect | recover}. */
@Command(
    name = "catalog",
    description =
        "Show, add, remove or recover the nodes of the catalog. With nodes on three hosts, any one"
            + " host may die: backups, schedules, restores and notifications continue by themselves.",
    footer = {
      "  backstay catalog status",
      "  backstay catalog add h2 h3",
      "  backstay catalog recover --lost h2,h3"
    })
public final class CatalogCommands {

  private CatalogCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new CatalogCommands())
        .addSubcommand(new Status().bindContext(cliContext))
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext))
        .addSubcommand(new Export().bindContext(cliContext))
        .addSubcommand(new Inspect().bindContext(cliContext))
        .addSubcommand(new Recover().bindContext(cliContext));
  }

  @Command(
      name = "status",
      description =
          "Show the leader, the term and the committed index, and for each node its role, its state"
              + " and how far it is behind. Exit codes: 0 all nodes are fine, 3 some are not, 8 there is no leader.",
      footer = {"  backstay catalog status", "  backstay catalog status -o json"})
  static final class Status extends CliCommand {
    @Override
    public Integer call() throws Exception {
      CatalogStatus status =
          print(cliContext.client().catalog().status(), CatalogFormatter::formatStatus);
      if (status.leader().isEmpty()) return ErrorCode.UNREACHABLE.exitCode();
      return status.isHealthy() ? 0 : CommandError.EXIT_PARTIAL;
    }
  }

  @Command(
      name = "add",
      description =
          "Give hosts of the group a catalog node and a worker, while the group runs. Name two hosts"
              + " the first time: three nodes vote. A further node is a standby, which follows the log and"
              + " replaces a voter that is unreachable for ten minutes. Whoever controls a node can read and stop all"
              + " backups. If the command is interrupted, run it again.",
      footer = {"  backstay catalog add h2 h3", "  backstay catalog add h4 --spare"})
  static final class Add extends CliCommand {

    @Parameters(
        arity = "1..*",
        paramLabel = "HOST",
        description = "Hosts that have joined the group.")
    private List<String> hosts;

    @Option(
        names = "--spare",
        description = "Until it is needed as a voter, the node does not follow the log.")
    private boolean spare;

    @Override
    public Integer call() throws Exception {
      CatalogNodeAdmin changes =
          new CatalogNodeAdmin(
              cliContext.localGroup(), cliContext.env(), cliContext::printProgress);
      print(
          changes.add(
              new TreeSet<>(hosts),
              spare ? CatalogNodeAdmin.NonVoterRole.SPARE : CatalogNodeAdmin.NonVoterRole.STANDBY),
          status ->
              "%s%n%nnext: backstay doctor shows what the loss of one host would still stop"
                  .formatted(CatalogFormatter.formatStatus(status)));
      return 0;
    }
  }

  @Command(
      name = "remove",
      description =
          "Remove the catalog nodes of these hosts, even if they are lost. Their other servers stay in the group."
              + " One node, or at least three, must remain. If the command is interrupted, run it again.",
      footer = {"  backstay catalog remove h4", "  backstay catalog remove h2 h3"})
  static final class Remove extends CliCommand {

    @Parameters(arity = "1..*", paramLabel = "HOST", description = "Hosts that have a node.")
    private List<String> hosts;

    @Override
    public Integer call() throws Exception {
      print(
          new CatalogNodeAdmin(cliContext.localGroup(), cliContext.env(), cliContext::printProgress)
              .remove(new TreeSet<>(hosts)),
          CatalogFormatter::formatStatus);
      return 0;
    }
  }

  @Command(
      name = "export",
      description =
          "Write the catalog's signed records to a new file, for 'catalog recover --from'. It contains the"
              + " servers, volumes and schedules, but no keys and no backup data.",
      footer = "  backstay catalog export /media/usb/catalog.export")
  static final class Export extends CliCommand {

    @Parameters(paramLabel = "FILE", description = "The file to write.")
    private Path file;

    record Result(String path, CatalogVersion mark, int volumes) {}

    @Override
    public Integer call() throws Exception {
      if (Files.exists(file, LinkOption.NOFOLLOW_LINKS))
        throw ErrorCode.NOT_EMPTY
            .exception("%s exists".formatted(file))
            .attempted("export the catalog")
            .next("choose a new file name");
      Reply.CatalogRecords records = cliContext.client().catalog().fetchSignedRecords();
      Files.write(
          file,
          new CatalogCopy(cliContext.env().now(), records).encode(),
          StandardOpenOption.CREATE_NEW,
          StandardOpenOption.SYNC);
      print(
          new Result(file.toString(), records.version(), records.volumeRecords().size()),
          done -> "%s contains %s".formatted(done.path(), done.mark()));
      return 0;
    }
  }

  /**
   * @param isNewest whether no other directory has a higher term, or the same term and a higher
   *     index
   */
  record InspectResult(RaftFiles.Inspection files, boolean isNewest) {}

  @Command(
      name = "inspect",
      description =
          "Show the last term, last index, voters and damage in the files of catalog nodes. The newest has"
              + " the highest term, then the highest index. Needs no running group, and changes nothing. Exit code 9: a directory is damaged.",
      footer = "  backstay catalog inspect /mnt/h1/servers/c0 /mnt/h2/servers/c1")
  static final class Inspect extends CliCommand {

    @Parameters(
        arity = "1..*",
        paramLabel = "DIR",
        description = "A node's directory, such as servers/c0, or a copy of it.")
    private List<Path> directories;

    @Override
    public Integer call() throws Exception {
      List<RaftFiles.Inspection> all = new ArrayList<>();
      for (Path directory : directories) all.add(inspect(directory));
      Comparator<RaftFiles.Inspection> order =
          Comparator.comparingLong(RaftFiles.Inspection::lastTerm)
              .thenComparingLong(RaftFiles.Inspection::lastIndex);
      RaftFiles.Inspection newest = Collections.max(all, order);
      List<InspectResult> inspected =
          all.stream()
              .map(inspection ->
                  new InspectResult(
                      inspection,
                      inspection.mark().isPresent() && order.compare(inspection, newest) == 0))
              .toList();
      cliContext.output().printList(inspected, () -> CatalogFormatter.formatInspections(inspected));
      return all.stream().anyMatch(inspection -> inspection.damage().isPresent())
          ? ErrorCode.CORRUPT.exitCode()
          : 0;
    }

    private static RaftFiles.Inspection inspect(Path given) throws IOException, BackstayException {
      Path below = given.resolve(Role.CATALOG.externalName());
      Path directory = Files.isDirectory(below) ? below : given;
      if (Files.isDirectory(directory)) {
        Directory files = FileDirectory.openOrCreate(directory);
        RaftFiles.Inspection found = RaftFiles.inspect(files);
        if (RaftFiles.existsIn(files) || found.mark().isPresent() || found.damage().isPresent())
          return found;
      }
      throw ErrorCode.NOT_FOUND
          .exception("%s is not the directory of a catalog node".formatted(given))
          .attempted("inspect " + given)
          .next("specify a directory such as servers/c0 in a group's directory");
    }
  }

  @Command(
      name = "recover",
      description =
          "Start the catalog again with one node, on this host, after the majority of its nodes was lost."
              + " Uses the newest of the nodes' files and the servers' copies, says what may be missing, and asks for confirmation."
              + " Refused while a leader answers. Run it on the first host; if that is lost, run 'backstay kit restore' first.",
      footer = {
        "  backstay catalog recover --lost h2,h3 --dry-run",
        "  backstay catalog recover --lost h2,h3",
        "  backstay catalog recover --without h2"
      })
  static final class Recover extends CliCommand {

    @Option(
        names = "--lost",
        paramLabel = "HOST",
        split = ",",
        description = "Hosts whose nodes do not answer, and that you have made sure are off.")
    private List<String> lost = List.of();

    @Option(
        names = "--without",
        paramLabel = "HOST",
        split = ",",
        description =
            "Hosts that are compromised. Their nodes are locked out, even if one of them leads.")
    private List<String> without = List.of();

    @Option(
        names = "--from",
        paramLabel = "FILE",
        description = "A file from 'catalog export'. It is used if nothing newer is found.")
    private Optional<Path> export = Optional.empty();

    @Mixin private DryRunOption dryRun;

    @Mixin private YesOption yes;

    /**
     * @param adopted volumes that were taken from the servers, because there was no copy
     */
    record Result(CatalogRecovery.Plan plan, boolean isDone, List<String> adopted) {}

    @Override
    public Integer call() throws Exception {
      CatalogRecovery recovery =
          new CatalogRecovery(cliContext.localGroup(), cliContext.env(), cliContext::printProgress);
      var options = new CatalogRecovery.Options(Set.copyOf(lost), Set.copyOf(without), export);
      CatalogRecovery.Plan plan = recovery.plan(options);
      if (dryRun.isSet()) {
        print(
            new Result(plan, false, List.of()), shown -> CatalogFormatter.formatPlan(shown.plan()));
        return 0;
      }
      cliContext.output().printMessage(CatalogFormatter.formatPlan(plan));
      if (!yes.isSet()) {
        new ConfirmationPrompt(cliContext)
            .confirmDestruction("catalog", "any changes to the catalog that this state lacks");
        // A leader may have been elected, or may have committed changes, while the question was
        // open.
        plan = recovery.plan(options);
      }
      print(
          new Result(plan, true, recovery.run(plan)),
          done ->
              "the catalog runs again, with one node%s%nnext: backstay doctor; then add nodes again: backstay catalog add HOST HOST"
                  .formatted(
                      done.adopted().isEmpty()
                          ? ""
                          : "; adopted: " + String.join(", ", done.adopted())));
      return 0;
    }
  }
}
