package io.backstay.gateway.http;

import com.fasterxml.jackson.core.JacksonException;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.PartialResult;
import io.backstay.client.console.TokenCodec;
import io.backstay.gateway.auth.Authenticator;
import io.backstay.gateway.survey.SurveyPoller;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.http.HttpVersion;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.util.Fields;

/**
 * One request to the API whose token, if the route needs one, has been checked. Methods that read
 * input throw {@link IllegalArgumentException} if it is invalid, which is answered with status 400.
 */
public final class ApiCall {
  private final Context context;
  private final Request request;
  private final ResponseWriter writer;
  private final Fields parameters;
  private final Optional<String> volume;
  private final Optional<Caller> caller;

  /** The parts of the gateway that routes use. */
  public record Context(
      GroupClient client, SurveyPoller surveyPoller, Authenticator authenticator, Env env) {}

  record Caller(TokenCodec.BearerToken token, Authenticator.VerifiedToken verified) {}

  ApiCall(
      Context context,
      Request request,
      ResponseWriter writer,
      Fields parameters,
      Optional<String> volume,
      Optional<Caller> caller) {
    this.context = context;
    this.request = request;
    this.writer = writer;
    this.parameters = parameters;
    this.volume = volume;
    this.caller = caller;
  }

  public GroupClient groupClient() {
    return context.client();
  }

  public SurveyPoller surveyPoller() {
    return context.surveyPoller();
  }

  public Authenticator authenticator() {
    return context.authenticator();
  }

  public Env env() {
    return context.env();
  }

  // ---- the request

  public Authenticator.VerifiedToken verifiedToken() {
    return caller.orElseThrow().verified();
  }

  public AccessToken accessToken() {
    return verifiedToken().claims();
  }

  /**
   * Checks again that the token is valid and has this right. Long answers must do so regularly.
   *
   * @throws BackstayException {@code not-authorised}
   */
  public void requireStillAuthorised(AccessToken.Right right) throws BackstayException {
    authenticator()
        .verifyToken(caller.orElseThrow().token())
        .claims()
        .requireCoversVolume(right, env().now());
  }

  /** The volume in the path. */
  public String volume() {
    return volume.orElseThrow();
  }

  public Optional<String> textParameter(String name) {
    return Optional.ofNullable(parameters.getValue(name));
  }

  public Optional<Long> longParameter(String name) {
    try {
      return textParameter(name).map(Long::parseLong);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "the parameter '%s' must be an integer".formatted(name), e);
    }
  }

  public Optional<Instant> instantParameter(String name) {
    try {
      Optional<Instant> time = textParameter(name).map(Instant::parse);
      // Keeps arithmetic on times from overflowing.
      if (time.filter(
              instant ->
                  instant.isBefore(Instant.EPOCH)
                      || instant.isAfter(Instant.parse("2200-01-01T00:00:00Z")))
          .isEmpty()) return time;
      throw new IllegalArgumentException(
          "the parameter '%s' must be between 1970 and 2200".formatted(name));
    } catch (DateTimeParseException e) {
      throw new IllegalArgumentException(
          "the parameter '%s' must be a time such as 2027-01-12T09:41:24Z".formatted(name), e);
    }
  }

  /** Reads the JSON body. Errors do not quote it, because it may contain a secret. */
  public <T> T readBody(Class<T> type) throws IOException {
    if (!RequestParser.hasContentType(request, "application/json"))
      throw new IllegalArgumentException("the body must have the Content-Type application/json");
    byte[] bytes = RequestParser.readBody(request);
    try {
      T value = Cbor.jsonMapper().readValue(bytes, type);
      if (value == null) throw new IllegalArgumentException("the body must be a JSON object");
      return value;
    } catch (JacksonException e) {
      if (e.getCause() instanceof IllegalArgumentException invalid) throw invalid;
      throw new IllegalArgumentException(
          "the body is not the expected JSON; see /api/v1/openapi.json");
    }
  }

  // ---- the answer

  public void sendJson(Object value) throws IOException {
    writer.sendJson(value);
  }

  public void sendJson(int status, Object value) throws IOException {
    writer.setStatus(status);
    writer.sendJson(value);
  }

  /** Like {@link #sendJson(Object)}; names the servers that did not answer in a header. */
  public void sendPartialResult(PartialResult<?> result) throws IOException {
    if (!result.missing().isEmpty())
      writer.setHeader("Backstay-Missing", String.join(", ", result.missing().keySet()));
    sendJson(result.value());
  }

  public void sendNoContent() {
    writer.setStatus(HttpStatus.NO_CONTENT_204);
  }

  /** Begins a stream of server-sent events. */
  public OutputStream openEventStream() throws IOException {
    return writer.openEventStream();
  }

  /**
   * Begins a download, which a browser saves and never displays. Do not close the stream: it is
   * completed only if the handler returns normally, so that a broken download never looks complete.
   *
   * @param sizeBytes empty if unknown
   * @throws BackstayException if the client could not tell a broken download from a complete one
   */
  public OutputStream openDownload(String fileName, Optional<Long> sizeBytes)
      throws BackstayException {
    if (sizeBytes.isEmpty()
        && request.getConnectionMetaData().getHttpVersion() == HttpVersion.HTTP_1_0)
      throw ErrorCode.UNSUPPORTED
          .exception("this download requires HTTP/1.1")
          .next("for nginx, set: proxy_http_version 1.1");
    String name = fileName.replaceAll("[\\p{C}/\\\\]", "_");
    writer.setHeader(
        "Content-Disposition",
        "attachment; filename=\"%s\"; filename*=UTF-8''%s"
            .formatted(
                name.replaceAll("[^A-Za-z0-9._-]", "_"),
                URLEncoder.encode(name, StandardCharsets.UTF_8)
                    .replace("+", "%20")
                    .replace("*", "%2A")));
    writer.setHeader(
        "Content-Security-Policy",
        "default-src 'none'; frame-ancestors 'none'; sandbox allow-downloads");
    writer.setHeader("X-Accel-Buffering", "no");
    // After "Connection: close", which nginx sends, Jetty would not use chunks unless told to. The
    // end of the connection would then look like the end of the download.
    if (sizeBytes.isEmpty()) writer.setHeader("Transfer-Encoding", "chunked");
    else writer.setHeader("Content-Length", String.valueOf(sizeBytes.get()));
    return writer.openStream(Route.DOWNLOAD);
  }
}
