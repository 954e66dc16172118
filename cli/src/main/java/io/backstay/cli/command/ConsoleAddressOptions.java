package io.backstay.cli.command;

import io.backstay.host.group.WebConsoleOptions;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options of {@code up} and {@code join} that say where the console is served. */
public final class ConsoleAddressOptions {
  @Option(
      names = "--console-listen",
      paramLabel = "HOST:PORT",
      description =
          "Where the gateway serves the console; further gateways use the following ports. Any address but loopback needs --console-cert or an https --console-url. Default: a loopback port, or the current address.")
  private Optional<String> listen = Optional.empty();

  @Option(
      names = "--console-url",
      paramLabel = "URL",
      description =
          "The address that browsers use: the name in the certificate, or a reverse proxy. 'none' removes it.")
  private Optional<String> url = Optional.empty();

  @Option(
      names = "--console-cert",
      paramLabel = "FILE",
      description =
          "Serve the console over TLS with this certificate chain (PEM). A renewed file is picked up automatically. 'none' turns TLS off.")
  private Optional<String> certificate = Optional.empty();

  @Option(
      names = "--console-key",
      paramLabel = "FILE",
      description = "Private key of --console-cert (PEM, RSA or EC, not encrypted).")
  private Optional<String> key = Optional.empty();

  public WebConsoleOptions options() {
    return new WebConsoleOptions(true, listen, url, certificate, key);
  }
}
