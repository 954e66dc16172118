package io.backstay.cli.console;

import io.backstay.cli.command.Shell;
import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.Table;
import io.backstay.client.console.ConsoleClient;
import io.backstay.model.Names;
import io.backstay.model.Pass;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code group token add | list | revoke}. */
@Command(
    name = "token",
    description = "Manage access to the HTTP API and the web console.",
    footer = {"  backstay group token add --name grafana", "  backstay group token revoke bob"})
public final class TokenCommands {
  private TokenCommands() {}

  public static CommandLine of(Shell shell) {
    return new CommandLine(new TokenCommands())
        .addSubcommand(new Add().in(shell))
        .addSubcommand(new ListAll().in(shell))
        .addSubcommand(new Revoke().in(shell));
  }

  @Command(
      name = "add",
      description =
          "Print a token for scripts that use the HTTP API. 'see' lasts at most a year, 'run' 12 hours and 'files' 1 hour.",
      footer = {
        "  TOKEN=$(backstay group token add --name monitoring)",
        "  curl -H \"Authorization: Bearer $TOKEN\" URL/api/v1/status"
      })
  static final class Add extends ShellCommand {
    @Mixin private PassOptions options;

    @Override
    public Integer call() throws Exception {
      ConsoleClient.Token token =
          shell.client().console().token(options.pass(shell, Pass.Use.SCRIPT));
      print(token, ConsoleClient.Token::token);
      shell.note(PassOptions.describe(token.pass()));
      return 0;
    }
  }

  @Command(
      name = "list",
      description =
          "List the passes in use: tokens and console links. A link is listed once it has been opened.",
      footer = "  backstay group token list")
  static final class ListAll extends ShellCommand {
    @Override
    public Integer call() throws Exception {
      List<Pass> passes = shell.client().console().list();
      Table table = new Table("id", "name", "use", "volumes", "may");
      passes.forEach(pass ->
          table.row(
              pass.id(), pass.name(), pass.use().word(), pass.volumes(), PassOptions.rights(pass)));
      shell
          .output()
          .list(passes, () -> passes.isEmpty() ? "no passes are in use" : table.toString());
      return 0;
    }
  }

  @Command(
      name = "revoke",
      description = "End passes within a minute.",
      footer = {"  backstay group token revoke bob", "  backstay group token revoke --all"})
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
