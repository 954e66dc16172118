package io.backstay.gateway.http;

import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Cbor;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.server.Request;

/** Serves the console's own files, and Preact from its WebJar. They contain no data. */
final class StaticFileHandler {
  private static final Pattern PATH = Pattern.compile("(?:/[a-z0-9-]+){1,3}\\.([a-z0-9]+)");
  private static final Map<String, String> TYPES =
      Map.of(
          "html",
          "text/html; charset=utf-8",
          "js",
          "text/javascript; charset=utf-8",
          "css",
          "text/css; charset=utf-8",
          "svg",
          "image/svg+xml",
          "json",
          "application/json");
  private static final Map<String, String> PREACT =
      Map.of(
          "/vendor/preact.js",
          "dist/preact.module.js",
          "/vendor/hooks.js",
          "hooks/dist/hooks.module.js");

  /** Holds only files that exist, so requests cannot make it grow. */
  private final Map<String, CachedFile> cache = new ConcurrentHashMap<>();

  private record CachedFile(String type, Bytes plain, Bytes gzipped, String etag) {}

  void send(String path, Request request, ResponseWriter writer) throws IOException {
    CachedFile file =
        find(path.equals("/") ? "/index.html" : path)
            .orElseThrow(() ->
                new HttpStatusException(
                    HttpStatus.NOT_FOUND_404,
                    ErrorCode.NOT_FOUND,
                    "there is no such page",
                    "open /"));
    writer.setHeader("Cache-Control", "no-cache");
    writer.setHeader("Vary", "Accept-Encoding");
    writer.setHeader("ETag", file.etag());
    if (file.etag().equals(request.getHeaders().get(HttpHeader.IF_NONE_MATCH))) {
      writer.setStatus(HttpStatus.NOT_MODIFIED_304);
      return;
    }
    if (writer.acceptsGzip()) writer.setHeader("Content-Encoding", "gzip");
    writer.sendBytes(file.type(), (writer.acceptsGzip() ? file.gzipped() : file.plain()).toArray());
  }

  private Optional<CachedFile> find(String path) throws IOException {
    Matcher name = PATH.matcher(path);
    if (!name.matches() || !TYPES.containsKey(name.group(1))) return Optional.empty();
    if (!cache.containsKey(path)) {
      Optional<byte[]> found =
          PREACT.containsKey(path) ? preact(PREACT.get(path)) : resource("/console" + path);
      if (found.isEmpty()) return Optional.empty();
      byte[] bytes = found.get();
      cache.put(
          path,
          new CachedFile(
              TYPES.get(name.group(1)),
              Bytes.of(bytes),
              Bytes.of(ResponseWriter.gzip(bytes)),
              "W/\"%s\"".formatted(Cbor.hash(bytes).substring(0, 16))));
    }
    return Optional.of(cache.get(path));
  }

  /** Rewrites the import of Preact, because an import map would have to be an inline script. */
  private static Optional<byte[]> preact(String file) throws IOException {
    Properties jar = new Properties();
    jar.load(
        new ByteArrayInputStream(
            resource("/META-INF/maven/org.webjars.npm/preact/pom.properties").orElseThrow()));
    return resource(
            "/META-INF/resources/webjars/preact/%s/%s".formatted(jar.getProperty("version"), file))
        .map(bytes ->
            new String(bytes, StandardCharsets.UTF_8)
                .replace("from\"preact\"", "from\"./preact.js\"")
                .getBytes(StandardCharsets.UTF_8));
  }

  private static Optional<byte[]> resource(String name) throws IOException {
    try (InputStream in = StaticFileHandler.class.getResourceAsStream(name)) {
      return in == null ? Optional.empty() : Optional.of(in.readAllBytes());
    }
  }
}
