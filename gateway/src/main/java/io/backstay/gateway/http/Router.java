package io.backstay.gateway.http;

import io.backstay.client.connection.CommandError;
import io.backstay.client.console.TokenCodec;
import io.backstay.model.AccessToken;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.Connection;
import org.eclipse.jetty.io.EofException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.Fields;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks each request and passes it to its route. Neither headers, parameters nor bodies are ever
 * logged, because they may contain a token.
 */
final class Router extends Handler.Abstract {
  private static final Logger LOG = LoggerFactory.getLogger(Router.class);

  private final List<Route> routes;
  private final ApiCall.Context context;
  private final OriginValidator origins;
  private final HttpConnectionLimiter connections;
  private final MeterRegistry metrics;
  private final StaticFileHandler files = new StaticFileHandler();

  Router(
      List<Route> routes,
      ApiCall.Context context,
      OriginValidator origins,
      HttpConnectionLimiter connections,
      MeterRegistry metrics) {
    this.routes = routes;
    this.context = context;
    this.origins = origins;
    this.connections = connections;
    this.metrics = metrics;
  }

  @Override
  public boolean handle(Request request, Response response, Callback done) {
    Connection connection = request.getConnectionMetaData().getConnection();
    Optional<Throwable> broken = Optional.empty();
    try {
      respond(request, new ResponseWriter(request, response));
    } catch (IOException | RuntimeException e) {
      broken = Optional.of(e);
    } finally {
      metrics
          .counter("backstay.console.requests", "status", String.valueOf(response.getStatus()))
          .increment();
      connections.markIdle(connection);
    }
    if (broken.isEmpty()) {
      done.succeeded();
    } else {
      // Aborting the connection is the only way to tell a client that an answer is incomplete.
      connection.getEndPoint().close(broken.get());
      done.failed(new EofException(broken.get()));
    }
    return true;
  }

  private void respond(Request request, ResponseWriter writer) throws IOException {
    try {
      route(request, writer);
    } catch (BackstayException | IOException | InterruptedException | RuntimeException e) {
      CommandError commandError =
          e instanceof HttpStatusException statusException
              ? CommandError.of(statusException.error())
              : CommandError.of(e, "");
      int status =
          e instanceof HttpStatusException rejection
              ? rejection.status()
              : status(ErrorCode.fromExternalName(commandError.code()));
      if (e instanceof RuntimeException && status == HttpStatus.INTERNAL_SERVER_ERROR_500)
        LOG.error("a request failed", e);
      if (writer.isCommitted()) throw new IOException(commandError.message(), e);
      if (isConsoleForm(request)) writer.redirectWithError(commandError);
      else writer.sendError(status, commandError);
    }
    writer.finish();
  }

  /** The console's only form starts a download. A browser would display an error as a page. */
  private static boolean isConsoleForm(Request request) {
    return request.getMethod().equals("POST")
        && "navigate".equals(request.getHeaders().get("Sec-Fetch-Mode"))
        && "same-origin".equals(request.getHeaders().get("Sec-Fetch-Site"));
  }

  private void route(Request request, ResponseWriter writer)
      throws BackstayException, IOException, InterruptedException {
    String path = Objects.requireNonNullElse(request.getHttpURI().getCanonicalPath(), "");
    boolean isRead = request.getMethod().equals("GET") || request.getMethod().equals("HEAD");
    if (isRead
        && path.equals("/health")
        && !"true".equals(RequestParser.parseQuery(request).getValue("deep"))) {
      // For load balancers: stays 200 while other servers fail, when the console is needed most.
      writer.sendBytes("text/plain", "ok\n".getBytes(StandardCharsets.US_ASCII));
      return;
    }
    origins.requireKnownHost(request);
    if (isRead && path.equals(Route.PREFIX + "/openapi.json"))
      files.send("/openapi.json", request, writer);
    else if (isRead && path.equals("/health")) call(Route.segments(path), request, writer);
    else if (path.startsWith(Route.PREFIX + "/"))
      call(Route.segments(path.substring(Route.PREFIX.length())), request, writer);
    else if (isRead) files.send(path, request, writer);
    else
      throw new HttpStatusException(
          HttpStatus.METHOD_NOT_ALLOWED_405, ErrorCode.BAD_INPUT, "pages can only be read", "");
  }

  private void call(List<String> path, Request request, ResponseWriter writer)
      throws BackstayException, IOException, InterruptedException {
    origins.requireSameOrigin(request);
    Route route = find(request.getMethod(), path);
    Fields parameters =
        route.isDownload() ? RequestParser.parseForm(request) : RequestParser.parseQuery(request);
    Optional<ApiCall.Caller> caller = Optional.empty();
    if (route.access() != Route.RequiredAccess.ANONYMOUS) {
      Optional<String> inForm =
          Optional.ofNullable(parameters.getValue(RequestParser.TOKEN))
              .filter(_ -> route.isDownload());
      caller = Optional.of(authenticate(RequestParser.bearerToken(request).or(() -> inForm)));
      AccessToken accessToken = caller.get().verified().claims();
      authorise(accessToken, route, route.volumeInPath(path));
      connections.markActive(request.getConnectionMetaData().getConnection(), accessToken);
    }
    RequestParser.validateParameters(parameters, route);
    route
        .handler()
        .handle(
            new ApiCall(context, request, writer, parameters, route.volumeInPath(path), caller));
  }

  private Route find(String method, List<String> path) {
    List<Route> matching = routes.stream().filter(route -> route.matches(path)).toList();
    String next = "see " + Route.PREFIX + "/openapi.json";
    if (matching.isEmpty())
      throw new HttpStatusException(
          HttpStatus.NOT_FOUND_404, ErrorCode.NOT_FOUND, "the API has no such path", next);
    return matching.stream()
        .filter(route -> route.method().equals(method))
        .findFirst()
        .orElseThrow(() ->
            new HttpStatusException(
                HttpStatus.METHOD_NOT_ALLOWED_405,
                ErrorCode.BAD_INPUT,
                "this path does not support the method",
                next));
  }

  private ApiCall.Caller authenticate(Optional<String> text) throws BackstayException {
    if (text.isEmpty())
      throw new HttpStatusException(
          HttpStatus.UNAUTHORIZED_401,
          ErrorCode.NOT_AUTHORISED,
          "the request has no token",
          "get one with 'backstay group token add', and send it in the header 'Authorization: Bearer TOKEN'");
    try {
      TokenCodec.BearerToken token = TokenCodec.BearerToken.parse(text.get());
      return new ApiCall.Caller(token, context.authenticator().verifyToken(token));
    } catch (BackstayException e) {
      if (e.error().code() != ErrorCode.NOT_AUTHORISED) throw e;
      throw new HttpStatusException(HttpStatus.UNAUTHORIZED_401, e.error());
    }
  }

  private void authorise(AccessToken accessToken, Route route, Optional<String> volume)
      throws BackstayException {
    if (route.access().right().isPresent())
      accessToken.requireCoversVolume(route.access().right().get(), context.env().now());
    if (volume.isPresent()) accessToken.requireCoversVolume(volume.get());
    else if (!route.filtersVolumes() && !accessToken.coversAllVolumes())
      throw accessToken.accessDeniedError(
          "this requires a token for all volumes", "the token is for " + accessToken.volumes());
  }

  /** Follows the exit codes in docs/reference/command-line.md. */
  private static int status(ErrorCode code) {
    if (code == ErrorCode.BUSY) return HttpStatus.TOO_MANY_REQUESTS_429;
    return switch (code.exitCode()) {
      case 2 -> HttpStatus.BAD_REQUEST_400;
      case 4, 5, 7 -> HttpStatus.CONFLICT_409;
      case 6, 13 -> HttpStatus.NOT_FOUND_404;
      case 8 -> HttpStatus.SERVICE_UNAVAILABLE_503;
      case 12 -> HttpStatus.FORBIDDEN_403;
      default -> HttpStatus.INTERNAL_SERVER_ERROR_500;
    };
  }
}
