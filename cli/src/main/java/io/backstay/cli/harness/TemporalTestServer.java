package io.backstay.cli.harness;

import io.backstay.host.group.GroupLayout;
import io.backstay.host.group.GroupSetup;
import io.backstay.host.group.GroupStartOptions;
import io.backstay.model.BackstayException;
import io.backstay.platform.Env;
import io.backstay.worker.TemporalClientConfig;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.temporal.internal.testservice.GRPCServerHelper;
import io.temporal.internal.testservice.TestServicesStarter;
import java.io.Closeable;
import java.io.IOException;

/**
 * Runs the test server of Temporal's Java SDK in this process. It persists nothing and has no web
 * UI and no schedules, so it suits only a group that ends with this process. Only operators and
 * workers of the group can connect.
 */
public final class TemporalTestServer implements Closeable {
  /** Uses real time; by default, the test server skips over waits. */
  private static final boolean REAL_TIME = true;

  private final Server server;

  private TemporalTestServer(Server server) {
    this.server = server;
  }

  /** Creates the files of a new group that uses a test server, and starts only that server. */
  public static TemporalTestServer createGroup(
      GroupLayout layout, GroupStartOptions options, Env env)
      throws IOException, BackstayException {
    try (GroupSetup setup = new GroupSetup(layout, env)) {
      return setup.createWithTemporal(options, TemporalTestServer::start);
    }
  }

  private static TemporalTestServer start(String address, TemporalClientConfig.TlsIdentity identity)
      throws IOException {
    TestServicesStarter services = new TestServicesStarter(REAL_TIME, 0);
    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    NettyServerBuilder builder = TemporalClientConfig.mutualTlsServerBuilder(port, identity);
    GRPCServerHelper.registerServicesAndHealthChecks(services.getServices(), builder);
    return new TemporalTestServer(builder.build().start());
  }

  /**
   * The services stay open, because cancelled long polls use their executors after this returns.
   */
  @Override
  public void close() {
    server.shutdownNow();
  }
}
