package io.backstay.server;

import io.backstay.net.HttpPageServer;
import io.backstay.net.HttpPageServer.Page;
import io.backstay.net.NettyNetwork;
import java.io.IOException;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Monitoring endpoints: {@code /metrics} (Prometheus), {@code /health} (200 while the process is
 * running) and {@code /ready} (200 when the server is ready, otherwise 503). They expose no secrets
 * and accept no input. Listens on loopback by default.
 */
final class HealthEndpoint {
  private static final String TEXT = "text/plain; version=0.0.4; charset=utf-8";
  private static final String JSON = "application/json";

  private HealthEndpoint() {}

  static HttpPageServer open(
      NettyNetwork network, String address, Supplier<String> metrics, Supplier<ServerPhase> phase)
      throws IOException {
    return network.startHttpPageServer(
        address,
        Map.of(
            "/metrics", () -> new Page(200, TEXT, metrics.get()),
            "/health", () -> statePage(200, phase.get()),
            "/ready",
                () -> statePage(phase.get() == ServerPhase.SERVING ? 200 : 503, phase.get())));
  }

  private static Page statePage(int status, ServerPhase phase) {
    return new Page(status, JSON, "{\"state\":\"%s\"}\n".formatted(phase));
  }
}
