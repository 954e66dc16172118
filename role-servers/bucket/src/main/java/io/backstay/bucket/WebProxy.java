package io.backstay.bucket;

import java.io.IOException;
import java.net.Authenticator;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * The web proxy for a URL, from the variables that curl and the AWS tools use: {@code https_proxy},
 * {@code http_proxy} and {@code no_proxy}, in lower or upper case.
 */
record WebProxy(URI address) {
  private static final int DEFAULT_PORT = 80;

  /**
   * Empty for a direct connection. Loopback addresses are always reached directly.
   *
   * @throws IOException if the variable is not the URL of an HTTP proxy
   */
  static Optional<WebProxy> of(URI target, Map<String, String> environment) throws IOException {
    String name = target.getScheme() + "_proxy";
    Optional<String> value = variable(name, environment);
    if (value.isEmpty() || isExempt(target, variable("no_proxy", environment).orElse("")))
      return Optional.empty();
    try {
      URI address = new URI(value.get().contains("://") ? value.get() : "http://" + value.get());
      if (address.getScheme().equals("http") && address.getHost() != null)
        return Optional.of(new WebProxy(address));
    } catch (URISyntaxException e) {
      // Its message would repeat the value, which may contain a password.
    }
    throw new IOException(name + " must look like http://proxy.example.com:3128");
  }

  private static Optional<String> variable(String name, Map<String, String> environment) {
    return Optional.ofNullable(
            environment.getOrDefault(name, environment.get(name.toUpperCase(Locale.ROOT))))
        .filter(value -> !value.isBlank());
  }

  /** An entry matches a host name and its subdomains, optionally with a port. */
  private static boolean isExempt(URI target, String noProxy) {
    String host = target.getHost().toLowerCase(Locale.ROOT);
    if (host.matches("localhost|127\\.[\\d.]+|\\[::1]")) return true;
    for (String entry : noProxy.toLowerCase(Locale.ROOT).split("[,\\s]+")) {
      String domain = "." + entry.replaceFirst("^\\*?\\.", "");
      if (entry.equals("*")
          || ("." + host).endsWith(domain)
          || (".%s:%d".formatted(host, target.getPort())).endsWith(domain)) return true;
    }
    return false;
  }

  Proxy proxy() {
    return new Proxy(
        Proxy.Type.HTTP,
        new InetSocketAddress(
            address.getHost(), address.getPort() < 0 ? DEFAULT_PORT : address.getPort()));
  }

  /** Gives the URL's user name and password to the proxy, but never to the store. */
  Authenticator authenticator() {
    return new Authenticator() {
      @Override
      protected PasswordAuthentication getPasswordAuthentication() {
        if (getRequestorType() != RequestorType.PROXY || address.getUserInfo() == null) return null;
        String[] login =
            (address.getUserInfo().contains(":")
                    ? address.getUserInfo()
                    : address.getUserInfo() + ":")
                .split(":", 2);
        return new PasswordAuthentication(login[0], login[1].toCharArray());
      }
    };
  }
}
