package io.backstay.gateway.http;

import io.backstay.client.connection.Failure;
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
final class Answer {
  private static final String JSON = "application/json";

  /** Smaller answers, including all that contain a token, are not compressed. */
  private static final int COMPRESSED_BYTES_MIN = 4096;

  /** Keeps the header within the limits of reverse proxies. */
  private static final int REDIRECTED_CHARACTERS_MAX = 300;

  private final Request request;
  private final Response response;
  private Optional<OutputStream> content = Optional.empty();

  Answer(Request request, Response response) {
    this.request = request;
    this.response = response;
    secure(response);
  }

  /** Sets the headers that every response has (rule W3). */
  static void secure(Response response) {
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

  void header(String name, String value) {
    response.getHeaders().put(name, value);
  }

  void status(int status) {
    response.setStatus(status);
  }

  void json(Object value) throws IOException {
    byte[] bytes = Cbor.json().writeValueAsBytes(value);
    boolean compress = bytes.length >= COMPRESSED_BYTES_MIN && acceptsGzip();
    if (compress) header("Content-Encoding", "gzip");
    bytes(JSON, compress ? gzip(bytes) : bytes);
  }

  void bytes(String type, byte[] bytes) throws IOException {
    header("Content-Length", String.valueOf(bytes.length));
    stream(type).write(bytes);
  }

  OutputStream stream(String type) {
    header("Content-Type", type);
    content = Optional.of(Content.Sink.asOutputStream(response));
    return content.get();
  }

  /** Like {@link #stream}, but compressed if possible. Each flush reaches the client at once. */
  OutputStream events() throws IOException {
    header("X-Accel-Buffering", "no"); // Otherwise nginx would hold the events back.
    if (!acceptsGzip()) return stream("text/event-stream");
    header("Content-Encoding", "gzip");
    content =
        Optional.of(new GZIPOutputStream(stream("text/event-stream"), COMPRESSED_BYTES_MIN, true));
    return content.get();
  }

  boolean acceptsGzip() {
    return request.getHeaders().contains(HttpHeader.ACCEPT_ENCODING, "gzip");
  }

  static byte[] gzip(byte[] bytes) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(packed)) {
      out.write(bytes);
    }
    return packed.toByteArray();
  }

  /** Whether the status has been sent, so that an error can only abort the connection. */
  boolean hasBegun() {
    return response.isCommitted();
  }

  /** Replaces whatever was prepared with an error. */
  void fail(int status, Failure failure) throws IOException {
    response.reset();
    secure(response);
    status(status);
    if (status == HttpStatus.UNAUTHORIZED_401) header("WWW-Authenticate", "Bearer");
    json(new Failure.Report(failure));
  }

  /** Like {@link #fail}, but lets the console show the error (see download.js). */
  void returnToConsole(Failure failure) throws IOException {
    response.reset();
    secure(response);
    status(HttpStatus.SEE_OTHER_303);
    String message = failure.message();
    String shown = message.substring(0, Math.min(message.length(), REDIRECTED_CHARACTERS_MAX));
    header("Location", "/#/refused?message=" + URLEncoder.encode(shown, StandardCharsets.UTF_8));
    bytes("text/plain", new byte[0]);
  }

  void finish() throws IOException {
    if (content.isPresent()) content.get().close();
  }
}
