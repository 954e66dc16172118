package io.backstay.gateway;

import io.backstay.authority.SignatureVerifier;
import io.backstay.client.GroupClient;
import io.backstay.client.status.HostReport;
import io.backstay.gateway.api.ApiRoutes;
import io.backstay.gateway.auth.Authenticator;
import io.backstay.gateway.http.ApiCall;
import io.backstay.gateway.http.WebServer;
import io.backstay.gateway.survey.GatewayGroupConnection;
import io.backstay.gateway.survey.HostReportCache;
import io.backstay.gateway.survey.SurveyPoller;
import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ConsoleEndpoint;
import io.backstay.model.ErrorCode;
import io.backstay.platform.Env;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.security.KeyPair;

/**
 * Serves the web console and the HTTP API. A gateway stores nothing and has no operator key: it
 * queries the servers, and forwards its users' tokens to the servers that act on them.
 *
 * <p>A request passes through {@link WebServer} to one of the routes in {@link ApiRoutes}. Most
 * routes answer from the latest of the {@link SurveyPoller}, so that a slow server never delays a
 * page.
 */
public final class Gateway implements AutoCloseable {
  private final ConsoleEndpoint address;
  private final GatewayGroupConnection connection;
  private final HostReportCache reports;
  private final Authenticator authenticator;
  private final SurveyPoller surveyPoller;
  private final WebServer web;

  /**
   * @param catalogAddress host:port
   * @param key this gateway's TLS key, which the catalog lists
   */
  public record Context(
      String group,
      String catalogAddress,
      ConsoleEndpoint address,
      ServerRpc servers,
      SignatureVerifier authority,
      KeyPair key,
      MeterRegistry metrics,
      Env env) {}

  public Gateway(Context context) {
    Env env = context.env();
    this.address = context.address();
    this.connection =
        new GatewayGroupConnection(
            context.group(), context.catalogAddress(), context.servers(), env);
    this.reports = new HostReportCache(connection);
    this.authenticator =
        new Authenticator(
            context.authority(), context.key(), connection, connection::cachedCatalog, env);
    GroupClient client = new GroupClient(connection, reports);
    this.surveyPoller =
        new SurveyPoller(
            client,
            new GroupClient(connection, new HostReportCache(connection)),
            connection::cachedCatalog,
            context.metrics());
    this.web =
        new WebServer(
            address,
            ApiRoutes.ROUTES,
            new ApiCall.Context(client, surveyPoller, authenticator, env),
            context.metrics());
  }

  /**
   * @throws IOException if the address is in use, or the TLS files cannot be read
   */
  public void start() throws IOException, InterruptedException {
    connection.awaitFirstCatalogView();
    web.start();
    surveyPoller.start();
    authenticator.startResendingToCatalog();
  }

  /** Answers a command from the group. The caller has checked the sender's role. */
  public Reply handle(Peer peer, Command command)
      throws BackstayException, IOException, InterruptedException {
    return switch (command) {
      case Command.PrepareLogin(Bytes certificate) -> {
        authenticator.registerLinkSigner(certificate);
        surveyPoller.wake();
        yield new Reply.ConsoleUrl(address.origin());
      }
      case Command.ReportHost(Bytes report) -> {
        reports.add(peer, Cbor.read(report.toArray(), HostReport.class));
        yield new Reply.Done();
      }
      default ->
          throw ErrorCode.UNSUPPORTED.exception(
              "a gateway does not support " + command.getClass().getSimpleName());
    };
  }

  /** The port of the console; useful if the configured port is 0. */
  public int port() {
    return web.port();
  }

  @Override
  public void close() {
    surveyPoller.close();
    authenticator.close();
    web.close();
  }
}
