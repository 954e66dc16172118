package io.backstay.cli.group;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.PartialResultWarning;
import io.backstay.cli.terminal.Table;
import io.backstay.device.AtomicFiles;
import io.backstay.device.FileDirectory;
import io.backstay.host.group.CatalogCopyFinder;
import io.backstay.host.group.GroupConfigFile;
import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.HostNetworkConfig;
import io.backstay.host.group.OperatorCredentials;
import io.backstay.host.group.OperatorStore;
import io.backstay.host.group.ProcessSpec;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.model.Names;
import io.backstay.model.OperatorList;
import io.backstay.model.Role;
import io.backstay.model.SignedContent;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code group operator add | list | remove}. */
@Command(
    name = "operator",
    description = "List, add or remove the operators of the group.",
    footer = {
      "  backstay group operator add alice --to /media/usb/alice",
      "  backstay group operator list",
      "  backstay group operator remove alice"
    })
public final class OperatorCommands {
  private OperatorCommands() {}

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new OperatorCommands())
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Remove().bindContext(cliContext));
  }

  /**
   * @param directory the directory to copy to the operator's host
   */
  record AddResult(String operator, String directory) {}

  record RemoveResult(String operator) {}

  /**
   * @param keys SHA-256 of the public keys for connections and for signatures
   */
  record OperatorInfo(String operator, List<String> keys) {}

  /** Refuses unless this is the first host, which holds the CA and the operator list. */
  private static GroupConfigFile requireFirstHost(CliContext cliContext, String attempted)
      throws BackstayException, IOException {
    GroupConfigFile group = cliContext.requireRunningGroup();
    if (group.isFirstHost()) return group;
    throw ErrorCode.WRONG_STATE
        .exception("this command must be run on the catalog's host")
        .attempted(attempted)
        .next(
            "run it there, for example: ssh %s backstay group operator list"
                .formatted(group.firstHostCatalogNode().addressHost()));
  }

  /** Sends the updated list to all servers. Unreachable servers get it within an hour. */
  private static int change(
      CliContext cliContext, GroupConfigFile group, OperatorList next, Runnable print)
      throws IOException, InterruptedException, BackstayException {
    SignedContent signed = new OperatorStore(cliContext.layout()).signAndWrite(next);
    Map<String, String> missing =
        cliContext.localGroup().client(group).servers().broadcastOperatorList(signed);
    print.run();
    return PartialResultWarning.reportFailedServers(
        cliContext.output(), missing, "notify all servers immediately");
  }

  @Command(
      name = "add",
      description =
          "Add an operator. Operators can do anything in the group, including deleting"
              + " backups. Writes the keys to a directory; move that directory to the operator's"
              + " own host and pass it to --dir there. The keys are valid for a year; add the"
              + " operator again before they expire. Exit code 3: a server did not answer; that"
              + " server will pick up the change within an hour of coming back.",
      footer = "  backstay group operator add alice --to /media/usb/alice")
  static final class Add extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the operator.")
    private String name;

    @Option(
        names = "--to",
        required = true,
        paramLabel = "DIR",
        description = "New directory for the operator's keys.")
    private Path to;

    @Override
    public Integer call() throws Exception {
      Names.requireValidUnquarantined("operator", name);
      String attempted = "add operator " + name;
      GroupConfigFile group = requireFirstHost(cliContext, attempted);
      if (name.equals(OperatorCredentials.NAME) || name.equals(ProcessSpec.TEMPORAL))
        throw new IllegalArgumentException(
            "the name '%s' is reserved for this host".formatted(name));
      if (Files.exists(to))
        throw ErrorCode.NOT_EMPTY
            .exception("the directory exists")
            .attempted(attempted)
            .found(to.toString())
            .next("choose a path that does not exist");
      OperatorCredentials files = write(group);
      OperatorList next =
          new OperatorStore(cliContext.layout())
              .list(group.group())
              .withOperator(name, OperatorStore.readKeyHashes(files));
      AddResult addResult = new AddResult(name, to.toAbsolutePath().normalize().toString());
      return change(
          cliContext,
          group,
          next,
          () ->
              cliContext
                  .output()
                  .printObject(addResult, () -> text(addResult, group.hosts().isPresent())));
    }

    private static String text(AddResult addResult, boolean isReached) {
      return "%s is now an operator. Move %s to %1$s's host, then run: backstay --dir %s status%s"
          .formatted(
              addResult.operator(),
              addResult.directory(),
              Path.of(addResult.directory()).getFileName(),
              isReached
                  ? ""
                  : "%nother hosts cannot reach this group yet: see --address in 'backstay up --help'"
                      .formatted());
    }

    /** Writes the operator's files: a group directory without servers. */
    private OperatorCredentials write(GroupConfigFile group) throws IOException, BackstayException {
      GroupLayout here = cliContext.layout();
      GroupLayout theirs = new GroupLayout(to);
      theirs.createDirectories();
      for (Path directory : List.of(theirs.operatorDirectory(), theirs.caDirectory()))
        Files.createDirectories(directory);
      CertificateAuthority authority =
          CertificateAuthority.open(here.caDirectory(), group.group(), cliContext.env());
      OperatorCredentials files = OperatorCredentials.ofFirstHostOperator(theirs);
      CertificateFiles tls = authority.issue(name, Role.OPERATOR, theirs.operatorDirectory());
      Files.move(tls.certificate(), files.certificate());
      Files.move(tls.key(), files.key());
      CertificateFiles signing =
          authority.issueSigningKeyAndCert(name, Role.OPERATOR, theirs.operatorDirectory());
      Files.move(signing.certificate(), files.signing().certificate());
      Files.move(signing.key(), files.signing().key());
      Files.copy(here.caDirectory().resolve("ca.crt"), files.ca());
      if (Files.exists(here.temporalClusterCaFile()))
        AtomicFiles.replace(
            theirs.temporalClusterCaFile(), Files.readAllBytes(here.temporalClusterCaFile()));
      GroupConfigFile.forJoiningHost(
              group.group(),
              name,
              cliContext.env().now(),
              group.temporal().forRemoteHost(),
              group.test(),
              HostNetworkConfig.forJoiningHost(
                  name, HostNetworkConfig.WILDCARD_ADDRESS, group.firstHostCatalogNode()))
          .write(theirs);
      // The copy names all nodes of the catalog, in case the first host is down.
      for (CatalogCopyFinder.StoredCopy newest :
          new CatalogCopyFinder(here, group.group()).newest().stream().toList())
        newest.copy().store(FileDirectory.openOrCreate(theirs.operatorDirectory()));
      return files;
    }
  }

  @Command(
      name = "list",
      description =
          "List the operators with the SHA-256 fingerprints of their public keys. The"
              + " operator named 'operator' belongs to the first host.",
      footer = {"  backstay group operator list", "  backstay group operator list -o json"})
  static final class ListAll extends CliCommand {
    @Override
    public Integer call() throws Exception {
      GroupConfigFile group = requireFirstHost(cliContext, "list the operators");
      List<OperatorInfo> all =
          new OperatorStore(cliContext.layout())
              .list(group.group()).operators().entrySet().stream()
                  .map(entry -> new OperatorInfo(entry.getKey(), entry.getValue()))
                  .toList();
      cliContext.output().printList(all, () -> text(all));
      return 0;
    }

    private static String text(List<OperatorInfo> all) {
      Table table = new Table("operator", "key for connections", "key for signatures");
      for (OperatorInfo operator : all)
        table.addRow(
            operator.operator(),
            operator.keys().getFirst().substring(0, 16),
            operator.keys().getLast().substring(0, 16));
      return table.toString();
    }
  }

  @Command(
      name = "remove",
      description =
          "Remove an operator. Within a minute, all servers and the group's Temporal server"
              + " close this operator's connections and reject the operator's new connections and"
              + " signatures. Anything approved only by this operator must be approved again. Exit"
              + " code 3: a server did not answer; that server will pick up the change within an"
              + " hour of coming back.",
      footer = "  backstay group operator remove alice")
  static final class Remove extends CliCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the operator.")
    private String name;

    @Override
    public Integer call() throws Exception {
      String attempted = "remove operator " + name;
      GroupConfigFile group = requireFirstHost(cliContext, attempted);
      OperatorList list = new OperatorStore(cliContext.layout()).list(group.group());
      if (name.equals(OperatorCredentials.NAME) || !list.contains(name))
        throw new BackstayException(
            ErrorInfo.of(
                    name.equals(OperatorCredentials.NAME)
                        ? ErrorCode.WRONG_STATE
                        : ErrorCode.NOT_FOUND,
                    name.equals(OperatorCredentials.NAME)
                        ? "this host's own operator cannot be removed"
                        : "there is no operator '%s'".formatted(name))
                .attempted(attempted)
                .next("backstay group operator list"));
      RemoveResult removed = new RemoveResult(name);
      return change(
          cliContext,
          group,
          list.withoutOperator(name),
          () -> print(removed, _ -> "%s is no longer an operator".formatted(removed.operator())));
    }
  }
}
