package io.backstay.cli.console;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.cli.terminal.Quantity;
import io.backstay.cli.terminal.Table;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.Partial;
import io.backstay.client.console.ConsoleClient;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import io.backstay.model.ServerRecord;
import io.backstay.model.WebAddress;
import io.backstay.workflow.core.Span;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code console} and its subcommands (rule W2). */
@Command(
    name = "console",
    description = {
      "Print a link and a QR code that open the web console.",
      "",
      "The link signs one browser in, and must be opened within 5 minutes. It carries a pass: 'see' lasts at most 30 days, 'run' 12 hours and 'files' 1 hour."
    },
    footer = {
      "  backstay console",
      "  backstay console --name bob --may see,files --volumes 'mail-*' --for 1h",
      "  backstay console token --name grafana",
      "  backstay console revoke bob"
    })
public final class ConsoleCommand extends ShellCommand {
  @Mixin private PassOptions options;

  public static CommandLine of(Shell shell) {
    return new CommandLine(new ConsoleCommand().in(shell))
        .addSubcommand(new Token().in(shell))
        .addSubcommand(new ListPasses().in(shell))
        .addSubcommand(new Revoke().in(shell));
  }

  @Override
  public Integer call() throws Exception {
    GroupClient client = shell.client();
    Partial<ConsoleClient.Link> result =
        client
            .console()
            .link(
                options.pass(shell, Pass.Use.LINK),
                client.probe().host().servers().stream().map(ServerRecord::name).toList());
    ConsoleClient.Link link = result.value();
    if (shell.watched() && shell.output().format() == OutputFormat.TEXT)
      shell.err().writeBytes(QrCode.of(link.url()).getBytes(StandardCharsets.UTF_8));
    print(link, ConsoleClient.Link::url);
    link.otherUrls().forEach(url -> shell.note("or, at another gateway: " + url));
    shell.note("open the link within 5 minutes; it works once. " + describe(link.pass()));
    URI address = URI.create(link.url());
    if (WebAddress.isLoopback(ServerRecord.hostOf(address.getAuthority())) && address.getPort() > 0)
      shell.note(
          "to open it on another computer, first run there: ssh -N -L %1$s:%1$s HOST"
              .formatted(address.getAuthority()));
    result
        .missing()
        .forEach((gateway, why) ->
            shell.note("the link does not work at %s: %s".formatted(gateway, why)));
    return 0;
  }

  private static String describe(Pass pass) {
    return "%s may %s%s"
        .formatted(pass.holder(), rights(pass), pass.coversAll() ? "" : ", for " + pass.volumes());
  }

  private static String rights(Pass pass) {
    return pass.until().entrySet().stream()
        .map(right ->
            "%s until %s".formatted(right.getKey().word(), Quantity.time(right.getValue())))
        .collect(Collectors.joining(", "));
  }

  static final class PassOptions {
    @Option(
        names = "--name",
        paramLabel = "NAME",
        description = "Who uses the pass; shown in logs. Default: your user name.")
    private String name;

    @Option(
        names = "--may",
        split = ",",
        paramLabel = "RIGHT",
        description =
            "see (states), run (backups, verifications, restores to new files) or files (browse and download). Default: all for a link, see for a token.")
    private List<String> rights = new ArrayList<>();

    @Option(
        names = "--volumes",
        paramLabel = "NAMES",
        description =
            "Limit the pass to these volumes, separated by commas; * matches any characters.")
    private String volumes = Pass.ALL_VOLUMES;

    @Option(
        names = "--for",
        paramLabel = "D",
        description =
            "End the pass after this time, such as 15m, 8h or 7d. Default: as long as allowed.")
    private String lifetime;

    ConsoleClient.NewPass pass(Shell shell, Pass.Use use) {
      Set<Pass.Right> wanted =
          !rights.isEmpty()
              ? rights.stream().map(PassOptions::right).collect(Collectors.toSet())
              : use == Pass.Use.LINK ? EnumSet.allOf(Pass.Right.class) : EnumSet.of(Pass.Right.SEE);
      // The console is useless without its overview.
      if (use == Pass.Use.LINK && !wanted.contains(Pass.Right.SEE))
        throw new IllegalArgumentException("a link needs the right 'see'; add it to --may");
      String user = shell.user().replaceAll("[^A-Za-z0-9_-]", "-").replaceFirst("^[_-]+", "");
      return new ConsoleClient.NewPass(
          name != null ? name : user,
          wanted,
          volumes,
          Optional.ofNullable(lifetime).map(Span::parse));
    }

    private static Pass.Right right(String word) {
      return Stream.of(Pass.Right.values())
          .filter(right -> right.word().equals(word))
          .findFirst()
          .orElseThrow(() ->
              new IllegalArgumentException(
                  "'%s' is not a right: use see, run or files".formatted(word)));
    }
  }

  @Command(
      name = "token",
      description =
          "Print a token for scripts that use the HTTP API. 'see' lasts at most a year, 'run' 12 hours and 'files' 1 hour.",
      footer = {
        "  TOKEN=$(backstay console token --name monitoring)",
        "  curl -H \"Authorization: Bearer $TOKEN\" URL/api/v1/status"
      })
  static final class Token extends ShellCommand {
    @Mixin private PassOptions options;

    @Override
    public Integer call() throws Exception {
      ConsoleClient.Token token =
          shell.client().console().token(options.pass(shell, Pass.Use.SCRIPT));
      print(token, ConsoleClient.Token::token);
      shell.note(describe(token.pass()));
      return 0;
    }
  }

  @Command(
      name = "list",
      description = "List the passes in use. A link is listed once it has been opened.",
      footer = "  backstay console list")
  static final class ListPasses extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      List<Pass> passes = shell.client().console().list();
      Table table = new Table("id", "name", "use", "volumes", "may");
      passes.forEach(pass ->
          table.row(pass.id(), pass.name(), pass.use().word(), pass.volumes(), rights(pass)));
      shell
          .output()
          .list(passes, () -> passes.isEmpty() ? "no passes are in use" : table.toString());
      return 0;
    }
  }

  @Command(
      name = "revoke",
      description = "End passes within a minute.",
      footer = {"  backstay console revoke bob", "  backstay console revoke --all"})
  static final class Revoke extends ShellCommand {
    @Parameters(
        paramLabel = "PASS",
        arity = "0..1",
        description = "The id of a pass, or a name to revoke all its passes.")
    private String pass;

    @Option(names = "--all", description = "Revoke every pass issued so far.")
    private boolean all;

    @Override
    public Integer call() throws Exception {
      if (all == (pass != null))
        throw new IllegalArgumentException("specify either a pass or --all");
      ConsoleClient console = shell.client().console();
      print(all ? console.revokeAll() : console.revoke(pass), this::text);
      return 0;
    }

    private String text(ConsoleClient.Revoked revoked) {
      if (all) return "revoked all passes";
      if (revoked.passes().isEmpty()) return "revoked %s, which was not in use".formatted(pass);
      return "revoked " + Names.some(revoked.passes().stream().map(Pass::holder).toList());
    }
  }
}
