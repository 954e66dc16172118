package io.backstay.cli.console;

import io.backstay.cli.command.ShellCommand;
import io.backstay.cli.terminal.OutputFormat;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.Partial;
import io.backstay.client.console.ConsoleClient;
import io.backstay.model.Pass;
import io.backstay.model.ServerRecord;
import io.backstay.model.WebAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code console} (rule W2). */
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
      "  backstay group token revoke bob"
    })
public final class ConsoleCommand extends ShellCommand {
  @Mixin private PassOptions options;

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
    shell.note(
        "open the link within 5 minutes; it works once. " + PassOptions.describe(link.pass()));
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
}
