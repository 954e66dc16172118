package io.backstay.gateway.http;

import io.backstay.model.Bytes;
import io.backstay.model.RefusalCode;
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
final class StaticFiles {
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
  private final Map<String, Cached> cache = new ConcurrentHashMap<>();

  private record Cached(String type, Bytes plain, Bytes packed, String tag) {}

  void send(String path, Request request, Answer answer) throws IOException {
    Cached file =
        find(path.equals("/") ? "/index.html" : path)
            .orElseThrow(() ->
                new Rejection(
                    HttpStatus.NOT_FOUND_404,
                    RefusalCode.NOT_FOUND,
                    "there is no such page",
                    "open /"));
    answer.header("Cache-Control", "no-cache");
    answer.header("Vary", "Accept-Encoding");
    answer.header("ETag", file.tag());
    if (file.tag().equals(request.getHeaders().get(HttpHeader.IF_NONE_MATCH))) {
      answer.status(HttpStatus.NOT_MODIFIED_304);
      return;
    }
    if (answer.acceptsGzip()) answer.header("Content-Encoding", "gzip");
    answer.bytes(file.type(), (answer.acceptsGzip() ? file.packed() : file.plain()).toArray());
  }

  private Optional<Cached> find(String path) throws IOException {
    Matcher name = PATH.matcher(path);
    if (!name.matches() || !TYPES.containsKey(name.group(1))) return Optional.empty();
    if (!cache.containsKey(path)) {
      Optional<byte[]> found =
          PREACT.containsKey(path) ? preact(PREACT.get(path)) : resource("/console" + path);
      if (found.isEmpty()) return Optional.empty();
      byte[] bytes = found.get();
      cache.put(
          path,
          new Cached(
              TYPES.get(name.group(1)),
              Bytes.of(bytes),
              Bytes.of(Answer.gzip(bytes)),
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
    try (InputStream in = StaticFiles.class.getResourceAsStream(name)) {
      return in == null ? Optional.empty() : Optional.of(in.readAllBytes());
    }
  }
}
