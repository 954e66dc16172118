package io.backstay.gateway.http;

import io.backstay.client.connection.Failure;
import io.backstay.client.console.PassText;
import io.backstay.model.Pass;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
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
  private final Call.Context context;
  private final Origins origins;
  private final Connections connections;
  private final MeterRegistry metrics;
  private final StaticFiles files = new StaticFiles();

  Router(
      List<Route> routes,
      Call.Context context,
      Origins origins,
      Connections connections,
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
      respond(request, new Answer(request, response));
    } catch (IOException | RuntimeException e) {
      broken = Optional.of(e);
    } finally {
      metrics
          .counter("backstay.console.requests", "status", String.valueOf(response.getStatus()))
          .increment();
      connections.release(connection);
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

  private void respond(Request request, Answer answer) throws IOException {
    try {
      route(request, answer);
    } catch (RefusedException | IOException | InterruptedException | RuntimeException e) {
      Failure failure =
          e instanceof Rejection rejection ? Failure.of(rejection.refusal()) : Failure.of(e, "");
      int status =
          e instanceof Rejection rejection
              ? rejection.status()
              : status(RefusalCode.of(failure.code()));
      if (e instanceof RuntimeException && status == HttpStatus.INTERNAL_SERVER_ERROR_500)
        LOG.error("a request failed", e);
      if (answer.hasBegun()) throw new IOException(failure.message(), e);
      if (isFormOfConsole(request)) answer.returnToConsole(failure);
      else answer.fail(status, failure);
    }
    answer.finish();
  }

  /** The console's only form starts a download. A browser would display an error as a page. */
  private static boolean isFormOfConsole(Request request) {
    return request.getMethod().equals("POST")
        && "navigate".equals(request.getHeaders().get("Sec-Fetch-Mode"))
        && "same-origin".equals(request.getHeaders().get("Sec-Fetch-Site"));
  }

  private void route(Request request, Answer answer)
      throws RefusedException, IOException, InterruptedException {
    String path = Objects.requireNonNullElse(request.getHttpURI().getCanonicalPath(), "");
    boolean isRead = request.getMethod().equals("GET") || request.getMethod().equals("HEAD");
    if (isRead
        && path.equals("/health")
        && !"true".equals(Requests.query(request).getValue("deep"))) {
      // For load balancers: stays 200 while other servers fail, when the console is needed most.
      answer.bytes("text/plain", "ok\n".getBytes(StandardCharsets.US_ASCII));
      return;
    }
    origins.requireKnownHost(request);
    if (isRead && path.equals(Route.PREFIX + "/openapi.json"))
      files.send("/openapi.json", request, answer);
    else if (isRead && path.equals("/health")) call(Route.segments(path), request, answer);
    else if (path.startsWith(Route.PREFIX + "/"))
      call(Route.segments(path.substring(Route.PREFIX.length())), request, answer);
    else if (isRead) files.send(path, request, answer);
    else
      throw new Rejection(
          HttpStatus.METHOD_NOT_ALLOWED_405, RefusalCode.BAD_INPUT, "pages can only be read", "");
  }

  private void call(List<String> path, Request request, Answer answer)
      throws RefusedException, IOException, InterruptedException {
    origins.requireOwnPage(request);
    Route route = find(request.getMethod(), path);
    Fields parameters = route.isDownload() ? Requests.form(request) : Requests.query(request);
    Optional<Call.Caller> caller = Optional.empty();
    if (route.access() != Route.Access.NOTHING) {
      Optional<String> inForm =
          Optional.ofNullable(parameters.getValue(Requests.TOKEN)).filter(_ -> route.isDownload());
      caller = Optional.of(authenticate(Requests.bearer(request).or(() -> inForm)));
      Pass pass = caller.get().holder().pass();
      authorise(pass, route, route.volume(path));
      connections.activate(request.getConnectionMetaData().getConnection(), pass);
    }
    Requests.check(parameters, route);
    route
        .handler()
        .handle(new Call(context, request, answer, parameters, route.volume(path), caller));
  }

  private Route find(String method, List<String> path) {
    List<Route> matching = routes.stream().filter(route -> route.matches(path)).toList();
    String next = "see " + Route.PREFIX + "/openapi.json";
    if (matching.isEmpty())
      throw new Rejection(
          HttpStatus.NOT_FOUND_404, RefusalCode.NOT_FOUND, "the API has no such path", next);
    return matching.stream()
        .filter(route -> route.method().equals(method))
        .findFirst()
        .orElseThrow(() ->
            new Rejection(
                HttpStatus.METHOD_NOT_ALLOWED_405,
                RefusalCode.BAD_INPUT,
                "this path does not support the method",
                next));
  }

  private Call.Caller authenticate(Optional<String> text) throws RefusedException {
    if (text.isEmpty())
      throw new Rejection(
          HttpStatus.UNAUTHORIZED_401,
          RefusalCode.NOT_AUTHORISED,
          "the request has no token",
          "get one with 'backstay group token add', and send it in the header 'Authorization: Bearer TOKEN'");
    try {
      PassText.Token token = PassText.Token.parse(text.get());
      return new Call.Caller(token, context.passes().verify(token));
    } catch (RefusedException e) {
      if (e.refusal().code() != RefusalCode.NOT_AUTHORISED) throw e;
      throw new Rejection(HttpStatus.UNAUTHORIZED_401, e.refusal());
    }
  }

  private void authorise(Pass pass, Route route, Optional<String> volume) throws RefusedException {
    if (route.access().right().isPresent())
      pass.require(route.access().right().get(), context.time().now());
    if (volume.isPresent()) pass.require(volume.get());
    else if (!route.filtersVolumes() && !pass.coversAll())
      throw pass.refused(
          "this requires a pass for all volumes", "the pass is for " + pass.volumes());
  }

  /** Follows the exit codes in docs/reference/command-line.md. */
  private static int status(RefusalCode code) {
    if (code == RefusalCode.BUSY) return HttpStatus.TOO_MANY_REQUESTS_429;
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
