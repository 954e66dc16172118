package io.backstay.gateway.http;

import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.Names;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * One operation of the HTTP API. The description of the API is generated from the routes.
 *
 * <p>By default, a route requires a token for all volumes. A route with {@code {volume}} in its
 * path requires a token for that volume.
 *
 * @param path below /api/v1; {@code {volume}} matches a volume's name
 * @param result the name of a schema in docs/reference/schemas, or a media type such as {@code
 *     text/event-stream}; empty if there is no content
 * @param body the name of the schema of the JSON body, if there is one
 * @param filtersVolumes whether the handler itself limits its answer to the volumes of the token
 */
public record Route(
    String method,
    String path,
    RequiredAccess access,
    String summary,
    String result,
    List<Parameter> parameters,
    Optional<String> body,
    boolean filtersVolumes,
    Handler handler) {
  public static final String PREFIX = "/api/v1";

  /** The result of a download. Such a route takes its parameters and token from a form. */
  public static final String DOWNLOAD = "application/octet-stream";

  static final String VOLUME = "{volume}";

  /** What a caller must present. */
  public enum RequiredAccess {
    ANONYMOUS,
    ANY_TOKEN,
    SEE,
    RUN,
    FILES;

    public Optional<AccessToken.Right> right() {
      return switch (this) {
        case ANONYMOUS, ANY_TOKEN -> Optional.empty();
        case SEE -> Optional.of(AccessToken.Right.SEE);
        case RUN -> Optional.of(AccessToken.Right.RUN);
        case FILES -> Optional.of(AccessToken.Right.FILES);
      };
    }
  }

  /** A parameter in the query, or in the form of a download. Undeclared parameters are refused. */
  public record Parameter(String name, boolean required, String description) {}

  /** Answers a call through one of its methods, or throws to send an error. */
  public interface Handler {
    void handle(ApiCall call) throws BackstayException, IOException, InterruptedException;
  }

  public static Route of(
      String method,
      String path,
      RequiredAccess access,
      String summary,
      String result,
      Handler handler) {
    return new Route(
        method, path, access, summary, result, List.of(), Optional.empty(), false, handler);
  }

  public static Route httpGet(
      String path, RequiredAccess access, String summary, String result, Handler handler) {
    return of("GET", path, access, summary, result, handler);
  }

  public Route withRequiredParameter(String name, String description) {
    return withParameter(new Parameter(name, true, description));
  }

  public Route withOptionalParameter(String name, String description) {
    return withParameter(new Parameter(name, false, description));
  }

  private Route withParameter(Parameter parameter) {
    List<Parameter> all = Stream.concat(parameters.stream(), Stream.of(parameter)).toList();
    return new Route(method, path, access, summary, result, all, body, filtersVolumes, handler);
  }

  public Route withBody(String schema) {
    return new Route(
        method,
        path,
        access,
        summary,
        result,
        parameters,
        Optional.of(schema),
        filtersVolumes,
        handler);
  }

  /**
   * Also accepts tokens for only some volumes. The handler must reveal nothing about the others.
   */
  public Route withScopedTokensAllowed() {
    return new Route(method, path, access, summary, result, parameters, body, true, handler);
  }

  boolean isDownload() {
    return result.equals(DOWNLOAD);
  }

  boolean matches(List<String> segments) {
    List<String> own = segments(path);
    return own.size() == segments.size()
        && IntStream.range(0, own.size())
            .allMatch(i -> own.get(i).equals(VOLUME) || own.get(i).equals(segments.get(i)));
  }

  Optional<String> volumeInPath(List<String> segments) {
    int at = segments(path).indexOf(VOLUME);
    return at < 0 ? Optional.empty() : Optional.of(Names.requireValid("volume", segments.get(at)));
  }

  static List<String> segments(String path) {
    return List.of(path.split("/", -1));
  }
}
