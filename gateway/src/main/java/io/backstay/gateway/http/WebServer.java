package io.backstay.gateway.http;

import io.backstay.client.connection.CommandError;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ServerRecord;
import io.backstay.platform.Env;
import io.backstay.platform.PeriodicTask;
import io.backstay.wire.Cbor;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.SecureRequestCustomizer;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.thread.VirtualThreadPool;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Jetty, configured for the console. Each request runs on its own virtual thread. */
public final class WebServer implements AutoCloseable {
  private static final int HEADER_BYTES_MAX = 16 * 1024;

  /** How long a client may stall an answer, such as a paused download. */
  private static final Duration STALL_MAX = Duration.ofMinutes(1);

  /**
   * Every connection can block a thread, for example with half a body. With Jetty's default of 200
   * threads, that many strangers would stop the console.
   */
  private static final int THREADS_MAX =
      2 * (HttpConnectionLimiter.IDLE_MAX + HttpConnectionLimiter.ACTIVE_MAX);

  private static final int ACCEPT_QUEUE = 512;
  private static final Logger LOG = LoggerFactory.getLogger(WebServer.class);

  private final ConsoleEndpoint address;
  private final Env env;
  private final HttpConnectionLimiter connections;
  private final Server server = new Server(new VirtualThreadPool(THREADS_MAX));
  private Optional<PeriodicTask> upkeep = Optional.empty();
  private Optional<PeriodicTask> renewals = Optional.empty();

  public WebServer(
      ConsoleEndpoint address, List<Route> routes, ApiCall.Context context, MeterRegistry metrics) {
    this.address = address;
    this.env = context.env();
    this.connections = new HttpConnectionLimiter(env);
    server.setHandler(
        new Router(routes, context, new OriginValidator(address), connections, metrics));
    server.setErrorHandler(WebServer::handleMalformed);
  }

  /**
   * @throws IOException if the address or the TLS files cannot be used
   */
  public void start() throws IOException {
    HttpConfiguration settings = new HttpConfiguration();
    settings.setSendServerVersion(false);
    settings.setRequestHeaderSize(HEADER_BYTES_MAX);
    // Jetty would keep a cache of about 100 KiB for each connection.
    settings.setHeaderCacheSize(0);
    HttpConnectionFactory http = new HttpConnectionFactory(settings);
    http.addEventListener(connections);
    Optional<ReloadingTlsContext> https = Optional.empty();
    if (address.tls().isPresent()) {
      https = Optional.of(new ReloadingTlsContext(address.tls().get(), env));
      // Origins checks the host name; the certificate need not match it behind a proxy or tunnel.
      settings.addCustomizer(new SecureRequestCustomizer(false));
    }
    ServerConnector connector =
        https.isPresent()
            ? new ServerConnector(server, 1, 1, https.get().connectionFactory(), http)
            : new ServerConnector(server, 1, 1, http);
    connector.setHost(ServerRecord.hostOfAddress(address.listen()));
    connector.setPort(Integer.parseInt(address.listen().replaceFirst(".*:", "")));
    connector.setIdleTimeout(STALL_MAX.toMillis());
    connector.setAcceptQueueSize(ACCEPT_QUEUE);
    server.addConnector(connector);
    try {
      server.start();
    } catch (Exception e) {
      throw new IOException(
          "cannot serve the console at %s: %s"
              .formatted(
                  address.listen(), Objects.requireNonNullElse(e.getCause(), e).getMessage()),
          e);
    }
    upkeep =
        Optional.of(
            new PeriodicTask(
                    env, "close idle connections", Duration.ofSeconds(1), connections::closeSurplus)
                .start());
    renewals = https.map(ReloadingTlsContext::startReloading);
    LOG.info("the console is at {}", address.origin());
  }

  /** Answers a request that Jetty has rejected. Jetty's own page would quote the request. */
  private static boolean handleMalformed(Request request, Response response, Callback done)
      throws IOException {
    ResponseWriter.addSecurityHeaders(response);
    response.getHeaders().put(HttpHeader.CONTENT_TYPE, "application/json");
    CommandError commandError =
        CommandError.usage(
            "the request is malformed or too large: " + HttpStatus.getMessage(response.getStatus()),
            "",
            "");
    response.write(
        true,
        ByteBuffer.wrap(
            Cbor.jsonMapper().writeValueAsBytes(new CommandError.JsonEnvelope(commandError))),
        done);
    return true;
  }

  public int port() {
    return ((ServerConnector) server.getConnectors()[0]).getLocalPort();
  }

  @Override
  public void close() {
    upkeep.ifPresent(PeriodicTask::stop);
    renewals.ifPresent(PeriodicTask::stop);
    try {
      server.stop();
    } catch (Exception e) {
      LOG.warn("the web server did not stop cleanly", e);
    }
  }
}
