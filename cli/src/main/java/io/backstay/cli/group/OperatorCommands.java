package io.backstay.cli.group;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.MissingAnswers;
import io.backstay.cli.terminal.Table;
import io.backstay.device.FileDirectory;
import io.backstay.device.SmallFile;
import io.backstay.host.group.CatalogCopies;
import io.backstay.host.group.GroupFile;
import io.backstay.host.group.Hosts;
import io.backstay.host.group.Layout;
import io.backstay.host.group.Member;
import io.backstay.host.group.OperatorFiles;
import io.backstay.host.group.Operators;
import io.backstay.model.Names;
import io.backstay.model.OperatorList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.Signed;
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

/** {@code group operator add | list | remove} (rule N4). */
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

  public static CommandLine of(Shell shell) {
    return new CommandLine(new OperatorCommands())
        .addSubcommand(new Add().in(shell))
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Remove().in(shell));
  }

  /**
   * @param directory the directory to copy to the operator's host
   */
  record Added(String operator, String directory) {}

  record Removed(String operator) {}

  /**
   * @param keys SHA-256 of the public keys for connections and for signatures
   */
  record Listed(String operator, List<String> keys) {}

  /** Refuses unless this is the first host, which holds the CA and the operator list. */
  private static GroupFile ofFirstHost(Shell shell, String attempted)
      throws RefusedException, IOException {
    GroupFile group = shell.group();
    if (group.isOfFirstHost()) return group;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "this command must be run on the catalog's host")
            .attempted(attempted)
            .next(
                "run it there, for example: ssh %s backstay group operator list"
                    .formatted(group.catalog().host())));
  }

  /** Sends the updated list to all servers. Unreachable servers get it within an hour. */
  private static int change(Shell shell, GroupFile group, OperatorList next, Runnable print)
      throws IOException, InterruptedException, RefusedException {
    Signed signed = new Operators(shell.layout()).write(next);
    Map<String, String> missing =
        shell.localGroup().client(group).servers().announceOperators(signed);
    print.run();
    return MissingAnswers.end(shell.output(), missing, "notify all servers immediately");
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
  static final class Add extends ShellCommand {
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
      Names.requireNew("operator", name);
      String attempted = "add operator " + name;
      GroupFile group = ofFirstHost(shell, attempted);
      if (name.equals(OperatorFiles.NAME) || name.equals(Member.TEMPORAL))
        throw new IllegalArgumentException(
            "the name '%s' is reserved for this host".formatted(name));
      if (Files.exists(to))
        throw new RefusedException(
            Refusal.of(RefusalCode.NOT_EMPTY, "the directory exists")
                .attempted(attempted)
                .found(to.toString())
                .next("choose a path that does not exist"));
      OperatorFiles files = write(group);
      OperatorList next =
          new Operators(shell.layout()).list(group.group()).with(name, Operators.keys(files));
      Added added = new Added(name, to.toAbsolutePath().normalize().toString());
      return change(
          shell,
          group,
          next,
          () -> shell.output().object(added, () -> text(added, group.hosts().isPresent())));
    }

    private static String text(Added added, boolean isReached) {
      return "%s is now an operator. Move %s to %1$s's host, then run: backstay --dir %s status%s"
          .formatted(
              added.operator(),
              added.directory(),
              Path.of(added.directory()).getFileName(),
              isReached
                  ? ""
                  : "%nother hosts cannot reach this group yet: see --address in 'backstay up --help'"
                      .formatted());
    }

    /** Writes the operator's files: a group directory without servers. */
    private OperatorFiles write(GroupFile group) throws IOException, RefusedException {
      Layout here = shell.layout();
      Layout theirs = new Layout(to);
      theirs.make();
      for (Path directory : List.of(theirs.operator(), theirs.authority()))
        Files.createDirectories(directory);
      CertificateAuthority authority =
          CertificateAuthority.open(here.authority(), group.group(), shell.time());
      OperatorFiles files = OperatorFiles.of(theirs);
      CertificateFiles tls = authority.issue(name, Role.OPERATOR, theirs.operator());
      Files.move(tls.certificate(), files.certificate());
      Files.move(tls.key(), files.key());
      CertificateFiles signing = authority.issueSigning(name, Role.OPERATOR, theirs.operator());
      Files.move(signing.certificate(), files.signing().certificate());
      Files.move(signing.key(), files.signing().key());
      Files.copy(here.authority().resolve("ca.crt"), files.ca());
      if (Files.exists(here.clusterAuthority()))
        SmallFile.replace(theirs.clusterAuthority(), Files.readAllBytes(here.clusterAuthority()));
      GroupFile.joined(
              group.group(),
              name,
              shell.time().now(),
              group.temporal().elsewhere(),
              group.test(),
              Hosts.joined(name, Hosts.EVERYWHERE, group.catalog()))
          .write(theirs);
      // The copy names all nodes of the catalog, in case the first host is down (rule C3).
      for (CatalogCopies.Found newest :
          new CatalogCopies(here, group.group()).newest().stream().toList())
        newest.copy().store(FileDirectory.at(theirs.operator()));
      return files;
    }
  }

  @Command(
      name = "list",
      description =
          "List the operators with the SHA-256 fingerprints of their public keys. The"
              + " operator named 'operator' belongs to the first host.",
      footer = {"  backstay group operator list", "  backstay group operator list -o json"})
  static final class ListAll extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      GroupFile group = ofFirstHost(shell, "list the operators");
      List<Listed> all =
          new Operators(shell.layout())
              .list(group.group()).operators().entrySet().stream()
                  .map(one -> new Listed(one.getKey(), one.getValue()))
                  .toList();
      shell.output().list(all, () -> text(all));
      return 0;
    }

    private static String text(List<Listed> all) {
      Table table = new Table("operator", "key for connections", "key for signatures");
      for (Listed one : all)
        table.row(
            one.operator(),
            one.keys().getFirst().substring(0, 16),
            one.keys().getLast().substring(0, 16));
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
  static final class Remove extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the operator.")
    private String name;

    @Override
    public Integer call() throws Exception {
      String attempted = "remove operator " + name;
      GroupFile group = ofFirstHost(shell, attempted);
      OperatorList list = new Operators(shell.layout()).list(group.group());
      if (name.equals(OperatorFiles.NAME) || !list.has(name))
        throw new RefusedException(
            Refusal.of(
                    name.equals(OperatorFiles.NAME)
                        ? RefusalCode.WRONG_STATE
                        : RefusalCode.NOT_FOUND,
                    name.equals(OperatorFiles.NAME)
                        ? "this host's own operator cannot be removed"
                        : "there is no operator '%s'".formatted(name))
                .attempted(attempted)
                .next("backstay group operator list"));
      Removed removed = new Removed(name);
      return change(
          shell,
          group,
          list.without(name),
          () -> print(removed, _ -> "%s is no longer an operator".formatted(removed.operator())));
    }
  }
}
