package io.backstay.host.group;

import io.backstay.authority.WebCertificate;
import io.backstay.model.BackstayException;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Where this host's gateways serve the console. Whatever is empty keeps its current value.
 *
 * @param gatewayByDefault whether a new group gets a gateway if no number was requested
 * @param listen host:port of the first gateway; further gateways use the following ports
 * @param url the address that browsers use, or {@link #NONE}
 * @param certificate PEM file, or {@link #NONE} for plain HTTP
 * @param key PEM file
 */
public record WebConsoleOptions(
    boolean gatewayByDefault,
    Optional<String> listen,
    Optional<String> url,
    Optional<String> certificate,
    Optional<String> key) {
  /** Removes a setting. */
  public static final String NONE = "none";

  public static final WebConsoleOptions UNCHANGED =
      new WebConsoleOptions(
          false, Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());

  private static final int PORT_MAX = 65_535;

  public WebConsoleOptions {
    if (certificate.filter(file -> !file.equals(NONE)).isPresent() != key.isPresent())
      throw new IllegalArgumentException(
          "--console-cert and --console-key must be specified together");
  }

  /**
   * Checks the options before anything is changed.
   *
   * @param gateways how many gateways this host will have
   * @param current the addresses of the existing gateways
   * @throws BackstayException {@code bad-input} if the console could not be served like this
   */
  public void requireUsable(int gateways, List<ConsoleEndpoint> current, Instant now)
      throws BackstayException {
    if (isEmpty()) return;
    if (gateways == 0)
      throw invalidOptionError(
          "this host has no gateway",
          "add one with 'backstay up --gateways 1', or for a joined host with 'backstay host invite HOST --gateways 1'");
    for (int i = 0; i < gateways; i++) {
      ConsoleEndpoint web =
          applyTo(
              i < current.size()
                  ? current.get(i)
                  : new ConsoleEndpoint(GroupConfigFile.LOOPBACK + 0),
              i);
      if (web.tls().isPresent()) requireCertificate(web.tls().get(), now);
      if (listen.isPresent() || i < current.size()) requireAddress(web, current);
    }
  }

  private static void requireCertificate(ConsoleEndpoint.Tls files, Instant now)
      throws BackstayException {
    String next =
        "specify a valid certificate chain and its key with --console-cert and --console-key";
    try {
      Instant end = WebCertificate.read(files).expiry();
      if (end.isBefore(now))
        throw invalidOptionError("%s expired at %s".formatted(files.certificateFile(), end), next);
    } catch (IOException e) {
      throw invalidOptionError(e.getMessage(), next);
    }
  }

  private static void requireAddress(ConsoleEndpoint web, List<ConsoleEndpoint> current)
      throws BackstayException {
    int port = GroupConfigFile.parsePort(web.listen());
    String next = "choose another address with --console-listen";
    if (port < 1 || port > PORT_MAX) throw invalidOptionError(port + " is not a port", next);
    // The port may be in use by the gateway itself.
    boolean isOwn =
        current.stream().anyMatch(address -> GroupConfigFile.parsePort(address.listen()) == port);
    try (ServerSocket socket = new ServerSocket()) {
      InetAddress host = InetAddress.getByName(ServerRecord.hostOfAddress(web.listen()));
      if (host.isAnyLocalAddress() && web.url().isEmpty())
        throw invalidOptionError(
            "browsers cannot open " + web.origin(),
            "specify the address that they use: --console-url https://NAME:" + port);
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(host, isOwn ? 0 : port));
    } catch (IOException e) {
      throw invalidOptionError(
          "cannot listen on %s: %s".formatted(web.listen(), e.getMessage()), next);
    }
  }

  private static BackstayException invalidOptionError(String found, String next) {
    return ErrorCode.BAD_INPUT
        .exception("the console cannot be served with these options")
        .attempted("set the console's address")
        .found(found)
        .next(next);
  }

  public boolean isEmpty() {
    return listen.isEmpty() && url.isEmpty() && certificate.isEmpty();
  }

  /**
   * @param index position of the gateway among this host's gateways
   * @throws IllegalArgumentException if the result is not a valid address
   */
  ConsoleEndpoint applyTo(ConsoleEndpoint current, int index) {
    Optional<ConsoleEndpoint.Tls> tls =
        key.map(
            file -> new ConsoleEndpoint.Tls(absolute(certificate.orElseThrow()), absolute(file)));
    ConsoleEndpoint first =
        new ConsoleEndpoint(
            listen.orElse(current.listen()),
            url.or(current::url).filter(address -> !address.equals(NONE)),
            certificate.isPresent() ? tls : current.tls());
    if (listen.isEmpty()) return first;
    String port = ":" + (GroupConfigFile.parsePort(first.listen()) + index);
    return new ConsoleEndpoint(
        first.listen().replaceFirst(":\\d+$", port), first.url(), first.tls());
  }

  private static String absolute(String file) {
    return Path.of(file).toAbsolutePath().normalize().toString();
  }
}
