package io.backstay.cli.demo;

import io.backstay.worker.TemporalAccess;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.temporal.internal.testservice.GRPCServerHelper;
import io.temporal.internal.testservice.TestServicesStarter;
import java.io.Closeable;
import java.io.IOException;

/**
 * Runs the test server of Temporal's Java SDK in this process. The demo uses it if no real Temporal
 * server can be installed. The test server persists nothing, has no web UI and supports only a few
 * Temporal CLI requests, so it is never used for a group that outlives the demo. Only operators and
 * workers of the group can connect (rule U1).
 */
final class TemporalInProcess implements Closeable {
  /** Uses real time; by default, the test server skips over waits. */
  private static final boolean REAL_TIME = true;

  private final TestServicesStarter services;
  private final Server server;

  private TemporalInProcess(TestServicesStarter services, Server server) {
    this.services = services;
    this.server = server;
  }

  static TemporalInProcess start(String address, TemporalAccess.Member identity)
      throws IOException {
    TestServicesStarter services = new TestServicesStarter(REAL_TIME, 0);
    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    NettyServerBuilder builder = TemporalAccess.closedServer(port, identity);
    GRPCServerHelper.registerServicesAndHealthChecks(services.getServices(), builder);
    return new TemporalInProcess(services, builder.build().start());
  }

  @Override
  public void close() {
    server.shutdownNow();
    services.close();
  }
}
