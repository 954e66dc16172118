package io.backstay.gateway.http;

import io.backstay.client.connection.CommandError;
import io.backstay.wire.Cbor;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.zip.GZIPOutputStream;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;

/** The response to one request. It is complete only after {@link #finish}. */
final class ResponseWriter {
  private static final String JSON = "application/json";

  /** Smaller answers, including all that contain a token, are not compressed. */
  private static final int COMPRESSED_BYTES_MIN = 4096;

  /** Keeps the header within the limits of reverse proxies. */
  private static final int REDIRECTED_CHARACTERS_MAX = 300;

  private final Request request;
  private final Response response;
  private Optional<OutputStream> content = Optional.empty();

  ResponseWriter(Request request, Response response) {
    this.request = request;
    this.response = response;
    addSecurityHeaders(response);
  }

  /** Sets the headers that every response has. */
  static void addSecurityHeaders(Response response) {
    response
        .getHeaders()
        .put(
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; connect-src 'self';"
                + " form-action 'self'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'")
        .put("X-Content-Type-Options", "nosniff")
        .put("Cross-Origin-Opener-Policy", "same-origin")
        .put("Cross-Origin-Resource-Policy", "same-origin")
        // With "no-referrer", browsers would send a download's form with the Origin "null".
        .put("Referrer-Policy", "same-origin")
        .put(HttpHeader.CACHE_CONTROL, "no-store");
  }

  void setHeader(String name, String value) {
    response.getHeaders().put(name, value);
  }

  void setStatus(int status) {
    response.setStatus(status);
  }

  void sendJson(Object value) throws IOException {
    byte[] bytes = Cbor.jsonMapper().writeValueAsBytes(value);
    boolean compress = bytes.length >= COMPRESSED_BYTES_MIN && acceptsGzip();
    if (compress) setHeader("Content-Encoding", "gzip");
    sendBytes(JSON, compress ? gzip(bytes) : bytes);
  }

  void sendBytes(String type, byte[] bytes) throws IOException {
    setHeader("Content-Length", String.valueOf(bytes.length));
    openStream(type).write(bytes);
  }

  OutputStream openStream(String type) {
    setHeader("Content-Type", type);
    content = Optional.of(Content.Sink.asOutputStream(response));
    return content.get();
  }

  /**
   * Like {@link #openStream}, but compressed if possible. Each flush reaches the client at once.
   */
  OutputStream openEventStream() throws IOException {
    setHeader("X-Accel-Buffering", "no"); // Otherwise nginx would hold the events back.
    if (!acceptsGzip()) return openStream("text/event-stream");
    setHeader("Content-Encoding", "gzip");
    content =
        Optional.of(
            new GZIPOutputStream(openStream("text/event-stream"), COMPRESSED_BYTES_MIN, true));
    return content.get();
  }

  boolean acceptsGzip() {
    return request.getHeaders().contains(HttpHeader.ACCEPT_ENCODING, "gzip");
  }

  static byte[] gzip(byte[] bytes) throws IOException {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(compressed)) {
      out.write(bytes);
    }
    return compressed.toByteArray();
  }

  /** Whether the status has been sent, so that an error can only abort the connection. */
  boolean isCommitted() {
    return response.isCommitted();
  }

  /** Replaces whatever was prepared with an error. */
  void sendError(int status, CommandError commandError) throws IOException {
    response.reset();
    addSecurityHeaders(response);
    setStatus(status);
    if (status == HttpStatus.UNAUTHORIZED_401) setHeader("WWW-Authenticate", "Bearer");
    sendJson(new CommandError.JsonEnvelope(commandError));
  }

  /** Like {@link #sendError}, but lets the console show the error (see download.js). */
  void redirectWithError(CommandError commandError) throws IOException {
    response.reset();
    addSecurityHeaders(response);
    setStatus(HttpStatus.SEE_OTHER_303);
    String message = commandError.message();
    String shown = message.substring(0, Math.min(message.length(), REDIRECTED_CHARACTERS_MAX));
    setHeader("Location", "/#/refused?message=" + URLEncoder.encode(shown, StandardCharsets.UTF_8));
    sendBytes("text/plain", new byte[0]);
  }

  void finish() throws IOException {
    if (content.isPresent()) content.get().close();
  }
}
