package io.backstay.model;

import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Where a gateway serves the console. Tokens must never cross a network unencrypted, so any address
 * other than loopback requires TLS, either here or at a reverse proxy.
 *
 * @param listen host:port
 * @param url the address that browsers use, if it differs from {@code listen}: a host name that
 *     matches the certificate, or a reverse proxy. It has no path
 * @param tls empty for plain HTTP
 */
public record ConsoleEndpoint(String listen, Optional<String> url, Optional<Tls> tls) {
  private static final Pattern LISTEN = Pattern.compile("[^/\\s]+:\\d{1,5}");
  private static final Pattern LOOPBACK = Pattern.compile("localhost|127(\\.\\d{1,3}){3}|::1");
  private static final Pattern URL =
      Pattern.compile("https?://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:]+])(:\\d{1,5})?/?");

  /**
   * @param certificateFile PEM, the certificate chain
   * @param keyFile PEM, its private key
   */
  public record Tls(String certificateFile, String keyFile) {}

  public ConsoleEndpoint {
    if (listen == null || !LISTEN.matcher(listen).matches())
      throw new IllegalArgumentException(
          "'%s' is not an address for the console: use HOST:PORT".formatted(listen));
    url = url.map(ConsoleEndpoint::validateUrl);
    boolean isEncrypted =
        tls.isPresent() || url.filter(address -> address.startsWith("https:")).isPresent();
    if (!isEncrypted && !isLoopback(ServerRecord.hostOfAddress(listen)))
      throw new IllegalArgumentException(
          "the console cannot use plain HTTP on %s: specify a TLS certificate, or the https URL of a reverse proxy"
              .formatted(listen));
  }

  /** Plain HTTP, for a loopback address. */
  public ConsoleEndpoint(String listen) {
    this(listen, Optional.empty(), Optional.empty());
  }

  private static String validateUrl(String url) {
    Matcher parts = URL.matcher(url);
    if (!parts.matches())
      throw new IllegalArgumentException(
          "'%s' is not a URL for the console: use https://HOST or https://HOST:PORT, without a path"
              .formatted(url));
    if (url.startsWith("http:") && !isLoopback(ServerRecord.hostOfAddress(parts.group(1))))
      throw new IllegalArgumentException("the console's URL must use https: " + url);
    return url.toLowerCase(Locale.ROOT)
        .replaceFirst("/$", "")
        .replaceFirst("^(https:.*):443$", "$1");
  }

  /** Whether a host name or IP address always refers to the local host. */
  public static boolean isLoopback(String host) {
    return LOOPBACK.matcher(host).matches();
  }

  /** The address to open in a browser, without a trailing slash. */
  public String origin() {
    return url.orElse((tls.isPresent() ? "https://" : "http://") + listen);
  }
}
