package io.backstay.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.backstay.model.BucketAddress;
import io.backstay.model.ErrorCode;
import io.backstay.model.ErrorInfo;
import io.backstay.platform.Env;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The failures that a healthy store never shows, from a small HTTP server. */
class S3ErrorTranslatorIT {
  private static final ObjectRef PIECE = new ObjectRef("pieces/1", "v1", 1000);

  private static ErrorInfo downloadError(HttpHandler answer) throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/bucket/pieces/", answer);
    server.createContext("/", answering(200, "<ListVersionsResult/>"));
    server.start();
    try {
      return downloadError(server.getAddress().getPort());
    } finally {
      server.stop(0);
    }
  }

  private static ErrorInfo downloadError(int port) throws IOException {
    var address =
        new BucketAddress(
            "s3://bucket",
            Optional.of("http://127.0.0.1:" + port),
            Optional.empty(),
            Optional.empty());
    try (ObjectStore store =
        ObjectStore.open(address, Optional.of(LocalS3Server.KEYS), Env.system())) {
      return catchThrowableOfType(
              BucketException.class, () -> EncryptedBucket.downloadRaw(store, PIECE))
          .error();
    }
  }

  private static HttpHandler answering(int status, String body) {
    return exchange -> {
      exchange.sendResponseHeaders(status, body.length());
      exchange.getResponseBody().write(body.getBytes(UTF_8));
      exchange.close();
    };
  }

  @ParameterizedTest
  @CsvSource({
    "503, SlowDown, BUSY, is throttling requests",
    "500, InternalError, UNREACHABLE, reports an error",
    "403, InvalidAccessKeyId, NOT_AUTHORISED, rejects the credentials",
    "403, InvalidObjectState, CORRUPT, missing or damaged",
    "404, NoSuchBucket, NOT_FOUND, does not exist",
    "400, AuthorizationHeaderMalformed, BAD_INPUT, is in another region"
  })
  void anAnswerOfTheStoreIsExplainedWithoutTheKeys(
      int status, String error, ErrorCode code, String words) throws IOException {
    String body =
        "<Error><Code>%s</Code><Message>for %s</Message></Error>"
            .formatted(error, LocalS3Server.KEYS.accessKey());
    ErrorInfo translated = downloadError(answering(status, body));
    assertThat(translated.code()).isEqualTo(code);
    assertThat(translated.message()).contains(words);
    assertThat(translated.toString()).doesNotContain(LocalS3Server.KEYS.accessKey());
  }

  @Test
  void aConnectionThatBreaksDuringADownloadIsNotDamage() throws IOException {
    ErrorInfo error =
        downloadError(exchange -> {
          exchange.sendResponseHeaders(200, PIECE.bytes());
          exchange.getResponseBody().write(new byte[100]);
          exchange.getResponseBody().flush();
          throw new IOException("hang up");
        });
    assertThat(error.code()).isEqualTo(ErrorCode.UNREACHABLE);
  }

  @Test
  void aStoreThatIsDownIsUnreachable() throws IOException {
    assertThat(downloadError(1).code()).isEqualTo(ErrorCode.UNREACHABLE);
  }

  @Test
  void anEndlessErrorIsCutOff() throws IOException {
    ErrorInfo error =
        downloadError(exchange -> {
          exchange.sendResponseHeaders(403, 0);
          exchange.getResponseBody().write("<Error><Message>".getBytes(UTF_8));
          while (true) exchange.getResponseBody().write("x".repeat(65536).getBytes(UTF_8));
        });

    assertThat(error.found()).contains("larger than 64 KiB");
  }

  @Test
  void aConnectionGoesThroughTheWebProxy() throws IOException {
    HttpServer proxy =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    proxy.createContext("/", answering(200, "from the proxy"));
    proxy.start();
    try {
      var connections =
          new S3ConnectionFactory(
              Optional.empty(), Map.of("http_proxy", "127.0.0.1:" + proxy.getAddress().getPort()));
      assertThat(
              connections
                  .createConnection(URI.create("http://store.invalid/bucket"))
                  .getInputStream())
          .hasContent("from the proxy");
    } finally {
      proxy.stop(0);
    }
  }
}
