package io.backstay.gateway.http;

import com.fasterxml.jackson.core.JacksonException;
import io.backstay.client.GroupClient;
import io.backstay.client.connection.Partial;
import io.backstay.client.console.PassText;
import io.backstay.gateway.pass.Passes;
import io.backstay.gateway.survey.Surveys;
import io.backstay.model.Pass;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.seam.Time;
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
 * One request to the API whose pass, if the route needs one, has been checked. Methods that read
 * input throw {@link IllegalArgumentException} if it is invalid, which is answered with status 400.
 */
public final class Call {
  private final Context context;
  private final Request request;
  private final Answer answer;
  private final Fields parameters;
  private final Optional<String> volume;
  private final Optional<Caller> caller;

  /** The parts of the gateway that routes use. */
  public record Context(GroupClient client, Surveys surveys, Passes passes, Time time) {}

  record Caller(PassText.Token token, Passes.Holder holder) {}

  Call(
      Context context,
      Request request,
      Answer answer,
      Fields parameters,
      Optional<String> volume,
      Optional<Caller> caller) {
    this.context = context;
    this.request = request;
    this.answer = answer;
    this.parameters = parameters;
    this.volume = volume;
    this.caller = caller;
  }

  public GroupClient client() {
    return context.client();
  }

  public Surveys surveys() {
    return context.surveys();
  }

  public Passes passes() {
    return context.passes();
  }

  public Time time() {
    return context.time();
  }

  // ---- the request

  public Passes.Holder holder() {
    return caller.orElseThrow().holder();
  }

  public Pass pass() {
    return holder().pass();
  }

  /**
   * Checks again that the pass is valid and has this right. Long answers must do so regularly.
   *
   * @throws RefusedException {@code not-authorised}
   */
  public void recheck(Pass.Right right) throws RefusedException {
    passes().verify(caller.orElseThrow().token()).pass().require(right, time().now());
  }

  /** The volume in the path. */
  public String volume() {
    return volume.orElseThrow();
  }

  public Optional<String> text(String name) {
    return Optional.ofNullable(parameters.getValue(name));
  }

  public Optional<Long> number(String name) {
    try {
      return text(name).map(Long::parseLong);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "the parameter '%s' must be an integer".formatted(name), e);
    }
  }

  public Optional<Instant> instant(String name) {
    try {
      Optional<Instant> time = text(name).map(Instant::parse);
      // Keeps arithmetic on times from overflowing.
      if (time.filter(
              one ->
                  one.isBefore(Instant.EPOCH) || one.isAfter(Instant.parse("2200-01-01T00:00:00Z")))
          .isEmpty()) return time;
      throw new IllegalArgumentException(
          "the parameter '%s' must be between 1970 and 2200".formatted(name));
    } catch (DateTimeParseException e) {
      throw new IllegalArgumentException(
          "the parameter '%s' must be a time such as 2027-01-12T09:41:24Z".formatted(name), e);
    }
  }

  /** Reads the JSON body. Errors do not quote it, because it may contain a secret. */
  public <T> T body(Class<T> type) throws IOException {
    if (!Requests.hasType(request, "application/json"))
      throw new IllegalArgumentException("the body must have the Content-Type application/json");
    byte[] bytes = Requests.body(request);
    try {
      T value = Cbor.json().readValue(bytes, type);
      if (value == null) throw new IllegalArgumentException("the body must be a JSON object");
      return value;
    } catch (JacksonException e) {
      if (e.getCause() instanceof IllegalArgumentException invalid) throw invalid;
      throw new IllegalArgumentException(
          "the body is not the expected JSON; see /api/v1/openapi.json");
    }
  }

  // ---- the answer

  public void json(Object value) throws IOException {
    answer.json(value);
  }

  public void json(int status, Object value) throws IOException {
    answer.status(status);
    answer.json(value);
  }

  /** Like {@link #json(Object)}; names the servers that did not answer in a header. */
  public void partial(Partial<?> result) throws IOException {
    if (!result.missing().isEmpty())
      answer.header("Backstay-Missing", String.join(", ", result.missing().keySet()));
    json(result.value());
  }

  public void noContent() {
    answer.status(HttpStatus.NO_CONTENT_204);
  }

  /** Begins a stream of server-sent events. */
  public OutputStream events() throws IOException {
    return answer.events();
  }

  /**
   * Begins a download, which a browser saves and never displays (rule W13). Do not close the
   * stream: it is completed only if the handler returns normally, so that a broken download never
   * looks complete.
   *
   * @param sizeBytes empty if unknown
   * @throws RefusedException if the client could not tell a broken download from a complete one
   */
  public OutputStream download(String fileName, Optional<Long> sizeBytes) throws RefusedException {
    if (sizeBytes.isEmpty()
        && request.getConnectionMetaData().getHttpVersion() == HttpVersion.HTTP_1_0)
      throw new RefusedException(
          Refusal.of(RefusalCode.UNSUPPORTED, "this download requires HTTP/1.1")
              .next("for nginx, set: proxy_http_version 1.1"));
    String name = fileName.replaceAll("[\\p{C}/\\\\]", "_");
    answer.header(
        "Content-Disposition",
        "attachment; filename=\"%s\"; filename*=UTF-8''%s"
            .formatted(
                name.replaceAll("[^A-Za-z0-9._-]", "_"),
                URLEncoder.encode(name, StandardCharsets.UTF_8)
                    .replace("+", "%20")
                    .replace("*", "%2A")));
    answer.header(
        "Content-Security-Policy",
        "default-src 'none'; frame-ancestors 'none'; sandbox allow-downloads");
    answer.header("X-Accel-Buffering", "no");
    // After "Connection: close", which nginx sends, Jetty would not use chunks unless told to. The
    // end of the connection would then look like the end of the download.
    if (sizeBytes.isEmpty()) answer.header("Transfer-Encoding", "chunked");
    else answer.header("Content-Length", String.valueOf(sizeBytes.get()));
    return answer.stream(Route.DOWNLOAD);
  }
}
