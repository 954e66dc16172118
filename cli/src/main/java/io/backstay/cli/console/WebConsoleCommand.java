package io.backstay.cli.console;

import io.backstay.cli.command.CliCommand;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.console.AccessTokenClient;
import io.backstay.model.AccessToken;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ServerRecord;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code console}. */
@Command(
    name = "console",
    description = {
      "Print a link and a QR code that open the web console.",
      "",
      "The link signs one browser in, and must be opened within 5 minutes. It carries an access token: 'see' lasts at most 30 days, 'run' 12 hours and 'files' 1 hour."
    },
    footer = {
      "  backstay console",
      "  backstay console --name bob --may see,files --volumes 'mail-*' --for 1h",
      "  backstay group token revoke bob"
    })
public final class WebConsoleCommand extends CliCommand {
  @Mixin private TokenOptions options;

  @Override
  public Integer call() throws Exception {
    GroupClient client = cliContext.client();
    PartialResult<AccessTokenClient.SignInLink> result =
        client
            .accessTokens()
            .issueLoginLink(
                options.tokenRequest(cliContext, AccessToken.DeliveryMethod.LINK),
                client.probe().hostProfile().servers().stream().map(ServerRecord::name).toList());
    AccessTokenClient.SignInLink link = result.value();
    if (cliContext.isStderrTerminal() && cliContext.output().format() == OutputFormat.TEXT)
      cliContext.err().writeBytes(QrCode.render(link.url()).getBytes(StandardCharsets.UTF_8));
    print(link, AccessTokenClient.SignInLink::url);
    link.otherUrls().forEach(url -> cliContext.printProgress("or, at another gateway: " + url));
    cliContext.printProgress(
        "open the link within 5 minutes; it works once. " + TokenOptions.describe(link.claims()));
    URI address = URI.create(link.url());
    if (ConsoleEndpoint.isLoopback(ServerRecord.hostOfAddress(address.getAuthority()))
        && address.getPort() > 0)
      cliContext.printProgress(
          "to open it on another computer, first run there: ssh -N -L %1$s:%1$s HOST"
              .formatted(address.getAuthority()));
    result
        .missing()
        .forEach((gateway, reason) ->
            cliContext.printProgress(
                "the link does not work at %s: %s".formatted(gateway, reason)));
    return 0;
  }
}
