package io.backstay.gateway;

import io.backstay.authority.Authority;
import io.backstay.client.GroupClient;
import io.backstay.client.status.HostReport;
import io.backstay.gateway.api.Api;
import io.backstay.gateway.http.Call;
import io.backstay.gateway.http.WebServer;
import io.backstay.gateway.pass.Passes;
import io.backstay.gateway.survey.GatewayConnection;
import io.backstay.gateway.survey.HostReports;
import io.backstay.gateway.survey.Surveys;
import io.backstay.model.Bytes;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.model.WebAddress;
import io.backstay.seam.Time;
import io.backstay.wire.Cbor;
import io.backstay.wire.Command;
import io.backstay.wire.Peer;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.security.KeyPair;

/**
 * Serves the web console and the HTTP API (rule W1). A gateway stores nothing and has no operator
 * key: it queries the servers, and forwards its users' passes to the servers that act on them.
 *
 * <p>A request passes through {@link WebServer} to one of the routes in {@link Api}. Most routes
 * answer from the latest of the {@link Surveys}, so that a slow server never delays a page.
 */
public final class Gateway implements AutoCloseable {
  private final WebAddress address;
  private final GatewayConnection connection;
  private final HostReports reports;
  private final Passes passes;
  private final Surveys surveys;
  private final WebServer web;

  /**
   * @param catalogAddress host:port
   * @param key this gateway's TLS key, which the catalog lists
   */
  public record Parts(
      String group,
      String catalogAddress,
      WebAddress address,
      Servers servers,
      Authority authority,
      KeyPair key,
      MeterRegistry metrics,
      Time time) {}

  public Gateway(Parts parts) {
    Time time = parts.time();
    this.address = parts.address();
    this.connection =
        new GatewayConnection(parts.group(), parts.catalogAddress(), parts.servers(), time);
    this.reports = new HostReports(connection);
    this.passes = new Passes(parts.authority(), parts.key(), connection, connection::known, time);
    GroupClient client = new GroupClient(connection, reports);
    this.surveys =
        new Surveys(
            client,
            new GroupClient(connection, new HostReports(connection)),
            connection::known,
            parts.metrics());
    this.web =
        new WebServer(
            address, Api.ROUTES, new Call.Context(client, surveys, passes, time), parts.metrics());
  }

  /**
   * @throws IOException if the address is in use, or the TLS files cannot be read
   */
  public void start() throws IOException, InterruptedException {
    connection.awaitFirstView();
    web.start();
    surveys.start();
    passes.start();
  }

  /** Answers a command from the group. The caller has checked the sender's role. */
  public Reply answer(Peer peer, Command command)
      throws RefusedException, IOException, InterruptedException {
    return switch (command) {
      case Command.PrepareLogin(Bytes certificate) -> {
        passes.expect(certificate);
        surveys.wake();
        yield new Reply.ConsoleUrl(address.origin());
      }
      case Command.ReportHost(Bytes report) -> {
        reports.add(peer, Cbor.read(report.toArray(), HostReport.class));
        yield new Reply.Done();
      }
      default ->
          throw new RefusedException(
              RefusalCode.UNSUPPORTED,
              "a gateway does not support " + command.getClass().getSimpleName());
    };
  }

  /** The port of the console; useful if the configured port is 0. */
  public int port() {
    return web.port();
  }

  @Override
  public void close() {
    surveys.close();
    passes.close();
    web.close();
  }
}
