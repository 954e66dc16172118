package io.backstay.cli.console;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.command.CliContext;
import io.backstay.cli.terminal.Table;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.model.AccessToken;
import io.backstay.model.Names;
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

  public static CommandLine createCommandLine(CliContext cliContext) {
    return new CommandLine(new TokenCommands())
        .addSubcommand(new Add().bindContext(cliContext))
        .addSubcommand(new ListAll().bindContext(cliContext))
        .addSubcommand(new Revoke().bindContext(cliContext));
  }

  @Command(
      name = "add",
      description =
          "Print a token for scripts that use the HTTP API. 'see' lasts at most a year, 'run' 12 hours and 'files' 1 hour.",
      footer = {
        "  TOKEN=$(backstay group token add --name monitoring)",
        "  curl -H \"Authorization: Bearer $TOKEN\" URL/api/v1/status"
      })
  static final class Add extends CliCommand {
    @Mixin private TokenOptions options;

    @Override
    public Integer call() throws Exception {
      AccessTokenClient.IssuedToken token =
          cliContext
              .client()
              .accessTokens()
              .issueToken(options.tokenRequest(cliContext, AccessToken.DeliveryMethod.SCRIPT));
      print(token, AccessTokenClient.IssuedToken::token);
      cliContext.printProgress(TokenOptions.describe(token.claims()));
      return 0;
    }
  }

  @Command(
      name = "list",
      description =
          "List the access tokens in use, including those of console links. A link is listed once it has been opened.",
      footer = "  backstay group token list")
  static final class ListAll extends CliCommand {
    @Override
    public Integer call() throws Exception {
      List<AccessToken> tokens = cliContext.client().accessTokens().listTokens();
      Table table = new Table("id", "name", "use", "volumes", "may");
      tokens.forEach(token ->
          table.addRow(
              token.id(),
              token.name(),
              token.use().externalName(),
              token.volumes(),
              TokenOptions.rights(token)));
      cliContext
          .output()
          .printList(tokens, () -> tokens.isEmpty() ? "no tokens are in use" : table.toString());
      return 0;
    }
  }

  @Command(
      name = "revoke",
      description = "Revoke access tokens within a minute.",
      footer = {"  backstay group token revoke bob", "  backstay group token revoke --all"})
  static final class Revoke extends CliCommand {
    @Parameters(
        paramLabel = "ID|NAME",
        arity = "0..1",
        description = "The id of a token, or a name to revoke all its tokens.")
    private String idOrName;

    @Option(names = "--all", description = "Revoke every token issued so far.")
    private boolean all;

    @Override
    public Integer call() throws Exception {
      if (all == (idOrName != null))
        throw new IllegalArgumentException("specify either the id or name of a token, or --all");
      AccessTokenClient console = cliContext.client().accessTokens();
      print(all ? console.revokeAll() : console.revoke(idOrName), this::text);
      return 0;
    }

    private String text(AccessTokenClient.RevokeResult revoked) {
      if (all) return "revoked all tokens";
      if (revoked.tokens().isEmpty()) return "revoked %s, which was not in use".formatted(idOrName);
      return "revoked "
          + Names.formatFirstFew(revoked.tokens().stream().map(AccessToken::displayName).toList());
    }
  }
}
