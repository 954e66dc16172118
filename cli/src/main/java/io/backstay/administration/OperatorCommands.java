package io.backstay.administration;

import io.backstay.command.GroupConnection;
import io.backstay.command.Shell;
import io.backstay.command.ShellCommand;
import io.backstay.device.SmallFile;
import io.backstay.group.GroupFile;
import io.backstay.group.Hosts;
import io.backstay.group.Layout;
import io.backstay.group.Member;
import io.backstay.group.OperatorFiles;
import io.backstay.group.Operators;
import io.backstay.model.Names;
import io.backstay.model.OperatorList;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.Role;
import io.backstay.model.ServerRecord;
import io.backstay.model.Signed;
import io.backstay.pki.CertificateAuthority;
import io.backstay.pki.CertificateFiles;
import io.backstay.terminal.MissingAnswers;
import io.backstay.terminal.Table;
import io.backstay.wire.Command.ChangeOperators;
import io.backstay.wire.Servers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code operator add | list | remove} (rule N4). */
@Command(
    name = "operator",
    description = "List the operators of the group, add or remove one.",
    footer = {
      "  backstay operator add alice --to /media/usb/alice",
      "  backstay operator list",
      "  backstay operator remove alice"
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
   * @param directory for the machine of the operator
   */
  record Added(String operator, String directory) {}

  record Removed(String operator) {}

  record Listed(String operator, List<String> keys) {}

  /** The authority and the list are there. */
  private static GroupFile ofFirstHost(Shell shell, String attempted)
      throws RefusedException, IOException {
    GroupFile group = shell.group();
    if (group.isOfFirstHost()) return group;
    throw new RefusedException(
        Refusal.of(RefusalCode.WRONG_STATE, "only the host with the catalog can do this")
            .attempted(attempted)
            .next("there: ssh %s backstay operator list".formatted(group.catalog().host())));
  }

  /** Sends the next list to all servers. Those that do not answer get it within an hour. */
  private static int change(Shell shell, GroupFile group, OperatorList next, Runnable print)
      throws IOException, InterruptedException, RefusedException {
    Signed signed = new Operators(shell.layout()).write(next);
    SortedMap<String, String> missing = new TreeMap<>();
    try (GroupConnection connection = new GroupConnection(shell.layout(), shell.time())) {
      Servers servers = connection.servers(group);
      for (ServerRecord server : servers.catalog().servers()) {
        try {
          GroupConnection.accepted(servers.call(server.name(), new ChangeOperators(signed)));
        } catch (IOException e) {
          missing.put(server.name(), String.valueOf(e.getMessage()));
        }
      }
    }
    print.run();
    return MissingAnswers.end(shell.output(), missing, "tell all servers at once");
  }

  @Command(
      name = "add",
      description =
          "Add an operator, who may do everything in the group, also delete backups. Writes a "
              + "directory with the keys for the operator's own machine. There, use it with --dir. "
              + "The keys are valid for a year; add the operator again before that. Exit code 3: a "
              + "server did not answer. It learns this within an hour after it is back.",
      footer = "  backstay operator add alice --to /media/usb/alice")
  static final class Add extends ShellCommand {
    @Parameters(paramLabel = "NAME", description = "Name of the operator.")
    private String name;

    @Option(
        names = "--to",
        required = true,
        paramLabel = "DIR",
        description = "New directory for the operator's machine.")
    private Path to;

    @Override
    public Integer call() throws Exception {
      Names.requireNew("operator", name);
      String attempted = "add operator " + name;
      GroupFile group = ofFirstHost(shell, attempted);
      if (name.equals(OperatorFiles.NAME) || name.equals(Member.TEMPORAL))
        throw new IllegalArgumentException("'%s' is that of this host".formatted(name));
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
      return "%s is an operator now. Move %s to the machine of %1$s; there: backstay --dir %s status%s"
          .formatted(
              added.operator(),
              added.directory(),
              Path.of(added.directory()).getFileName(),
              isReached
                  ? ""
                  : "%nother machines cannot reach this group yet: see 'backstay up --help', --address"
                      .formatted());
    }

    /** A group directory without servers. */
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
      return files;
    }
  }

  @Command(
      name = "list",
      description =
          "List the operators with the SHA-256 of their public keys. 'operator' is that of the "
              + "first host.",
      footer = {"  backstay operator list", "  backstay operator list -o json"})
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
          "Remove an operator. All servers, and the group's Temporal server, close the connections "
              + "of this operator within a minute and accept no new ones, and no signatures. What "
              + "only this operator approved has to be approved again. Exit code 3: a server did not "
              + "answer. It learns this within an hour after it is back.",
      footer = "  backstay operator remove alice")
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
                        ? "this host needs its own operator"
                        : "there is no operator '%s'".formatted(name))
                .attempted(attempted)
                .next("backstay operator list"));
      Removed removed = new Removed(name);
      return change(
          shell,
          group,
          list.without(name),
          () ->
              shell
                  .output()
                  .object(
                      removed, () -> "%s is no longer an operator".formatted(removed.operator())));
    }
  }
}
