package io.backstay.gateway.http;

import io.backstay.model.ErrorCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.util.Fields;
import org.eclipse.jetty.util.UrlEncoded;

/** Reads the parts of a request, within limits. */
final class RequestParser {
  static final int BODY_BYTES_MAX = 32 * 1024;
  static final String TOKEN = "token";

  private RequestParser() {}

  static boolean hasContentType(Request request, String type) {
    String given = request.getHeaders().get(HttpHeader.CONTENT_TYPE);
    return given != null && given.split(";", 2)[0].strip().equalsIgnoreCase(type);
  }

  static byte[] readBody(Request request) {
    try {
      if (request.getLength() <= BODY_BYTES_MAX) {
        byte[] bytes = Content.Source.asInputStream(request).readNBytes(BODY_BYTES_MAX + 1);
        if (bytes.length <= BODY_BYTES_MAX) return bytes;
      }
    } catch (IOException e) {
      throw new HttpStatusException(
          HttpStatus.BAD_REQUEST_400,
          ErrorCode.BAD_INPUT,
          "the body did not arrive completely",
          "");
    }
    throw new HttpStatusException(
        HttpStatus.PAYLOAD_TOO_LARGE_413,
        ErrorCode.BAD_INPUT,
        "the body is larger than %d bytes".formatted(BODY_BYTES_MAX),
        "");
  }

  static Fields parseQuery(Request request) {
    return decode(Objects.requireNonNullElse(request.getHttpURI().getQuery(), ""));
  }

  static Fields parseForm(Request request) {
    if (!hasContentType(request, "application/x-www-form-urlencoded"))
      throw new IllegalArgumentException(
          "a download takes its parameters as a form (application/x-www-form-urlencoded)");
    return decode(new String(readBody(request), StandardCharsets.UTF_8));
  }

  private static Fields decode(String encoded) {
    Fields fields = new Fields(true);
    try {
      UrlEncoded.decodeUtf8To(encoded, 0, encoded.length(), fields);
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw new IllegalArgumentException("the parameters are not URL-encoded UTF-8");
    }
    return fields;
  }

  /** The token in the header {@code Authorization}. */
  static Optional<String> bearerToken(Request request) {
    String scheme = "Bearer ";
    return Optional.ofNullable(request.getHeaders().get(HttpHeader.AUTHORIZATION))
        .filter(value -> value.regionMatches(true, 0, scheme, 0, scheme.length()))
        .map(value -> value.substring(scheme.length()).strip());
  }

  /** Refuses missing, repeated and unknown parameters, so that a typo cannot change the meaning. */
  static void validateParameters(Fields given, Route route) {
    List<String> names = route.parameters().stream().map(Route.Parameter::name).toList();
    for (Fields.Field field : given) {
      if (!names.contains(field.getName())
          && !(route.isDownload() && field.getName().equals(TOKEN)))
        throw new IllegalArgumentException(
            "unknown parameter; this route accepts: "
                + (names.isEmpty() ? "none" : String.join(", ", names)));
      if (field.hasMultipleValues())
        throw new IllegalArgumentException(
            "the parameter '%s' is repeated".formatted(field.getName()));
    }
    for (Route.Parameter parameter : route.parameters())
      if (parameter.required() && given.get(parameter.name()) == null)
        throw new IllegalArgumentException(
            "the parameter '%s' is missing".formatted(parameter.name()));
  }
}
