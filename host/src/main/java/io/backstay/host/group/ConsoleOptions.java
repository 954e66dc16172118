package io.backstay.host.group;

import io.backstay.model.WebAddress;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Where this host's gateways serve the console (rule W1). Whatever is empty keeps its current
 * value.
 *
 * @param gatewayByDefault whether a new group gets a gateway if no number was requested
 * @param listen host:port of the first gateway; further gateways use the following ports
 * @param url the address that browsers use, or {@link #NONE}
 * @param certificate PEM file, or {@link #NONE} for plain HTTP
 * @param key PEM file
 */
public record ConsoleOptions(
    boolean gatewayByDefault,
    Optional<String> listen,
    Optional<String> url,
    Optional<String> certificate,
    Optional<String> key) {
  /** Removes a setting. */
  public static final String NONE = "none";

  public static final ConsoleOptions UNCHANGED =
      new ConsoleOptions(
          false, Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());

  public ConsoleOptions {
    if (certificate.filter(file -> !file.equals(NONE)).isPresent() != key.isPresent())
      throw new IllegalArgumentException(
          "--console-cert and --console-key must be specified together");
  }

  boolean isEmpty() {
    return listen.isEmpty() && url.isEmpty() && certificate.isEmpty();
  }

  /**
   * @param index position of the gateway among this host's gateways
   * @throws IllegalArgumentException if the result is not a valid address
   */
  WebAddress applyTo(WebAddress current, int index) {
    Optional<WebAddress.Tls> tls =
        key.map(file -> new WebAddress.Tls(absolute(certificate.orElseThrow()), absolute(file)));
    WebAddress first =
        new WebAddress(
            listen.orElse(current.listen()),
            url.or(current::url).filter(one -> !one.equals(NONE)),
            certificate.isPresent() ? tls : current.tls());
    if (listen.isEmpty()) return first;
    String port = ":" + (GroupFile.port(first.listen()) + index);
    return new WebAddress(first.listen().replaceFirst(":\\d+$", port), first.url(), first.tls());
  }

  private static String absolute(String file) {
    return Path.of(file).toAbsolutePath().normalize().toString();
  }
}
