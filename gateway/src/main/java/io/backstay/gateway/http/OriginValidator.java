package io.backstay.gateway.http;

import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.model.ServerRecord;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.server.Request;

/** Rejects requests that another web page has caused. */
final class OriginValidator {
  private final String origin;
  private final Set<String> hosts;

  OriginValidator(ConsoleEndpoint address) {
    this.origin = address.origin();
    this.hosts =
        Set.copyOf(
            List.of(
                ServerRecord.hostOfAddress(address.listen()),
                ServerRecord.hostOfAddress(origin.replaceFirst("^https?://", ""))));
  }

  /** Defeats DNS rebinding. Any port is accepted, so that an SSH tunnel works. */
  void requireKnownHost(Request request) {
    String host = ServerRecord.hostOfAddress(authority(request));
    if (hosts.contains(host) || ConsoleEndpoint.isLoopback(host)) return;
    throw new HttpStatusException(
        HttpStatus.MISDIRECTED_REQUEST_421,
        ErrorCode.NOT_AUTHORISED,
        "the console is not configured for this host name",
        "use the link from 'backstay console', or set the console's URL: backstay up --console-url URL");
  }

  /** Scripts send neither of the two headers; they are limited by their token alone. */
  void requireSameOrigin(Request request) {
    String from = request.getHeaders().get(HttpHeader.ORIGIN);
    String site = request.getHeaders().get("Sec-Fetch-Site");
    String direct = (request.isSecure() ? "https://" : "http://") + authority(request);
    boolean isSameOrigin =
        (from == null || from.equals(origin) || from.equals(direct))
            && (site == null || site.equals("same-origin") || site.equals("none"));
    if (!isSameOrigin)
      throw new HttpStatusException(
          HttpStatus.FORBIDDEN_403,
          ErrorCode.NOT_AUTHORISED,
          "other web pages may not use the API",
          "open the console with the link from 'backstay console'");
  }

  private static String authority(Request request) {
    return Objects.requireNonNullElse(request.getHeaders().get(HttpHeader.HOST), "")
        .toLowerCase(Locale.ROOT);
  }
}
